// What-if queries. They run the real commands and planners on a private copy of the state.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_WHAT_IF_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_WHAT_IF_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "memory_optimization/arena.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/planned/planned_state.h"

namespace blixard::scheduler {

// The applied state with the planner's custom scores, policy state and clock. On an idle leader it
// therefore decides what the next real request gets. Construction blocks applying while it copies
// the ledger and the indexes of the records; the VMs and the records stay shared. Not thread-safe.
class WhatIf {
 public:
  // Leaves out the VM `without`, if it exists.
  explicit WhatIf(const PlacementPlanner& planner,
                  const std::optional<VmKey>& without = std::nullopt);
  ~WhatIf();

  PlannedState& state() { return state_; }
  const std::optional<VmDetails>& left_out() const { return left_out_; }
  raft::LogIndex applied_index() const { return applied_index_; }

  // Makes the tenant's reserved capacity available, as it is to a real request. Call it at most
  // once, and not with PlaceVms, which does that itself.
  void UseReservationsOf(absl::string_view tenant);

  // The request that the leader would build for a new placement. kStored is for the placed or
  // pending VM `without`, and adds what that needs of an agent. The result points into `needs` and
  // this object. Call it at most once, and not with PlaceVms. Errors: as Ledger::Resolve.
  enum class Subject : uint8_t { kNew, kStored };
  absl::StatusOr<Claim> BuildRequest(Subject subject, const VmKey& key, const VmNeeds& needs,
                                     absl::string_view labels);

  struct BatchResult {
    std::vector<VmResult> vms;  // their nodes are IDs of the fleet
    NodeReasons reasons;
    std::vector<Holding> holdings{};  // parallel to `vms`
    bool search_gave_up = false;
    std::string error{};  // why the whole batch is refused
    OutcomeCode code = OutcomeCode::kOk;
    std::string plugin_error{};  // of the first VM with kPluginFailed
  };
  // `request` is a valid kPlaceVms.
  BatchResult PlaceVms(const Request& request, absl::FunctionRef<bool()> is_cancelled);

 private:
  struct Rules;

  PlannedState state_;
  std::unique_ptr<Rules> rules_;
  memory::Arena identities_{{.name = "identities"}};
  std::optional<VmDetails> left_out_;
  raft::LogIndex applied_index_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_WHAT_IF_H_
