// What the control plane asks of a node, and what the node reports. These mirror the node API in
// rpc/proto/operations.proto, which defines the actions.
#ifndef BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_
#define BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace blixard::agent {

using Clock = std::chrono::steady_clock;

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
  std::vector<uint32_t> cells{};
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

  bool operator==(const Assignment&) const = default;
};

// kUnknown updates only the message.
enum class ReportedState { kUnknown, kRunning, kStopping, kStopped, kMigrating, kFailed };

enum class Pause { kNone, kPaused, kIoError, kSuspended };
enum class Exit { kNone, kPoweredOff, kAborted };

struct GuestStatus {
  Pause pause = Pause::kNone;
  std::string mac_address{};  // only if it is not the assigned one
  std::vector<std::string> ip_addresses{};
  std::string changed_disks{};
  std::string departure{};
  std::string local_state{};
  std::optional<uint32_t> migration_percent{};

  bool operator==(const GuestStatus&) const = default;
};

struct GuestReport {
  VmId vm{};
  uint64_t generation = 0;
  ReportedState state = ReportedState::kUnknown;
  std::string message{};
  std::optional<GuestStatus> status{};  // unset: unchanged
  Exit exit = Exit::kNone;
  bool prepared = false;
  bool released = false;
  uint32_t mac_prefix = 0;

  bool operator==(const GuestReport&) const = default;
};

struct TemplateStatus {
  std::string name{};
  bool prepares = false;
  bool releases = false;
  std::string problem{};

  bool operator==(const TemplateStatus&) const = default;
};

struct HostStatus {
  std::string problem{};
  std::optional<std::vector<TemplateStatus>> templates{};  // unset until they have been listed

  bool operator==(const HostStatus&) const = default;
};

struct NodeReport {
  std::vector<GuestReport> guests{};
  // Active guests without an assignment. Setting it also says that every guest has been examined.
  std::optional<std::vector<VmId>> unknown{};
  std::optional<HostStatus> host{};

  bool empty() const { return guests.empty() && !unknown && !host; }
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_
