// Cluster-wide plans and their dry runs. They work on a private copy of the state, off the
// planning thread. Construction blocks applying while it copies the ledger and the indexes of the
// VMs; the VMs themselves and the records stay shared.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/leader/dry_run.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler {

// Serves one plan, or any number of dry runs. Not thread-safe.
class Sandbox {
 public:
  explicit Sandbox(const PlacementPlanner& planner);
  ~Sandbox();

  raft::LogIndex applied_index() const;

  // As Predict, for a request that is too large for the planning thread.
  std::optional<Prediction> DryRun(const Request& request, absl::FunctionRef<bool()> is_cancelled);

  // The input of the planners in scheduler/operations. The claims and keys live as long as this
  // object.
  enum class Purpose : uint8_t { kRebalance, kFailover };
  std::vector<ResidentVm> ListResidents(Purpose purpose);
  VmKey KeyOf(uint64_t resident) const;
  Engine& engine();
  const PlannedState& state() const;
  // For a prediction that does not roll its changes back. The sandbox then serves nothing else.
  PlannedState& mutable_state();

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

// If placement is load-aware and `state` has no summary yet, makes all load count as unknown.
void AwaitLoadSummary(PlannedState& state);

// The moves of a sandbox's residents, in the form that the command ApplyPlan takes.
stored::LifecycleRequest::Plan ToPlan(absl::Span<const Move> moves);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_SANDBOX_H_
