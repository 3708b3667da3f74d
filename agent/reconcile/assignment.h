// What the control plane asks of a node. It mirrors Assignment in rpc/proto/operations.proto, which
// defines the actions. Later releases may add fields.
#ifndef BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_
#define BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace blixard::agent {

// More than the 90 s that systemd gives a service to stop, and well below the five minutes after
// which the cluster chooses other victims for a preemption, or lists a VM as down.
inline constexpr std::chrono::seconds kDefaultStopTimeout{120};

enum class VmId : uint64_t {};

inline uint64_t Number(VmId vm) { return static_cast<uint64_t>(vm); }

enum class Action { kUnsupported, kRun, kStop, kDelete, kObserve, kReceive, kSend };

enum class Removal { kUnspecified, kSuperseded, kDeleted, kRelease };

struct Assignment {
  VmId vm{};
  uint64_t generation = 0;
  Action action = Action::kUnsupported;
  std::string name{};
  std::string tenant{};
  std::string template_name{};  // empty for an adopted VM, which the agent never starts
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  uint32_t disk_gib = 0;
  std::vector<uint32_t> cells{};  // indexes into those of the Host
  std::vector<uint32_t> gpus{};
  bool shares_gpu = false;
  bool was_running = false;  // according to the control plane
  std::string mac_address{};
  uint32_t mac_prefix = 0;
  Removal removal = Removal::kUnspecified;
  bool has_user_data = false;
  bool never_ran = false;
  bool resume = false;
  bool unblocked = false;
  bool expects_guest = false;
  // The other end of a migration.
  bool is_migrating = false;
  std::string peer_address{};
  std::vector<uint32_t> peer_cells{};

  // Not 0: back the memory with pages of this size, rounded up to whole pages on each cell.
  uint32_t huge_page_mib = 0;

  // The cluster's mark for domains and disks (docs/ownership.md). Empty: it has none yet.
  std::string owner_id{};
  std::vector<std::string> inherited_owner_ids{};  // their marks count as the cluster's too
  // Whether an existing domain or disk without a mark belongs to the VM.
  bool claims_domain = true;
  bool claims_disks = true;

  bool operator==(const Assignment&) const = default;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_
