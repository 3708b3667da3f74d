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

struct Assignment {
  VmId vm{};
  uint64_t generation = 0;
  Action action = Action::kUnsupported;
  std::string name{};
  std::string tenant{};
  std::string template_name{};  // empty for an adopted VM, which the agent never starts
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  std::vector<uint32_t> cells{};
  std::vector<uint32_t> gpus{};
  bool shares_gpu = false;
  bool was_running = false;  // according to the control plane
  // The other end of a migration.
  std::string peer_address{};
  std::vector<uint32_t> peer_cells{};

  bool operator==(const Assignment&) const = default;
};

// kUnknown updates only the message.
enum class ReportedState { kUnknown, kRunning, kStopping, kStopped, kMigrating, kFailed };

struct GuestReport {
  VmId vm{};
  uint64_t generation = 0;
  ReportedState state = ReportedState::kUnknown;
  std::string message{};

  bool operator==(const GuestReport&) const = default;
};

struct NodeReport {
  std::vector<GuestReport> guests{};
  // Active guests without an assignment. Setting it also says that every guest has been examined.
  std::optional<std::vector<VmId>> unknown{};

  bool empty() const { return guests.empty() && !unknown; }
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_ASSIGNMENT_H_
