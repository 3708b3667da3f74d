// Dry runs and cluster-wide plans. They use a private copy of the whole state, so they never delay
// placement. Construction is O(nodes + VMs).
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler {

// Serves one dry run or plan. Not thread-safe.
class Sandbox {
 public:
  explicit Sandbox(const PlacementPlanner& planner);
  ~Sandbox();

  raft::LogIndex applied_index() const;

  struct Effect {
    enum class Kind : uint8_t { kPlace, kMove, kPreempt, kReserve };
    Kind kind = Kind::kMove;
    std::string tenant{};
    std::string vm{};
    std::string source{};  // node names
    std::string target{};
    Holding holding{};  // at the target
  };
  struct Prediction {
    OutcomeCode code = OutcomeCode::kOk;
    std::string message{};
    std::vector<Effect> effects{};
    std::optional<stored::Operation> operation{};  // as it would end, or with its blocker
  };
  // Runs a RequestOp::kLifecycle and then its operation, as if the nodes completed every step.
  Prediction DryRun(const Request& request, absl::FunctionRef<bool()> is_cancelled);

  // The input of the planners in scheduler/operations. The claims and keys live as long as this
  // object.
  enum class Purpose : uint8_t { kRebalance, kFailover };
  std::vector<ResidentVm> ListResidents(Purpose purpose);
  VmKey KeyOf(uint64_t resident) const;
  Engine& engine();

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_
