#include "scheduler/replicated/leader/what_if.h"

#include <algorithm>

#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/lifecycle/reservation_loan.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {

WhatIf::WhatIf(const PlacementPlanner& planner, const std::optional<VmKey>& without)
    : state_(planner.planned().applied(), planner.planned().options()) {
  std::optional<VmPlacement> vm;
  state_.applied().Read([&](const ClusterState& state, raft::LogIndex applied) {
    state_.CopyFrom(state, applied);
    applied_index_ = applied;
    if (!without) return;
    vm = state.FindVm(*without);
    left_out_ = DescribeVm(state, *without);
  });
  planner.CopyPolicyStateTo(state_);
  if (!vm) return;
  state_.RemoveVm(*without, {*vm, state_.specs().Find(left_out_->needs)});
}

void WhatIf::UseReservationsOf(absl::string_view tenant) {
  lifecycle::ReleaseSlots(state_, TenantKey(tenant));
}

WhatIf::BatchResult WhatIf::PlaceVms(const Request& request,
                                     absl::FunctionRef<bool()> is_cancelled) {
  stored::Decision decision;
  VmBatchReader reader;
  lifecycle::LeaderCaches caches(state_);
  const commands::Result ran =
      commands::Run({request, state_, caches, decision, reader, is_cancelled}, /*max_bytes=*/0);
  BatchResult result = {.vms = {},
                        .reasons = ReasonsOf(decision),
                        .search_gave_up = ran.batch_stop == BatchStop::kGaveUp,
                        .error = ran.ok() || ran.code == OutcomeCode::kNoFit ? "" : ran.message,
                        .code = ran.code};
  ForEachBatchVm(decision, [&](const stored::Vm* vm, const stored::Refusal* refusal) {
    result.holdings.push_back(vm != nullptr ? PlacementOf(*vm).holding() : Holding{});
    result.vms.push_back(vm != nullptr
                             ? VmResult{.code = OutcomeCode::kOk, .node = NodeId{vm->node()}}
                             : VmResult{.code = static_cast<OutcomeCode>(refusal->code()),
                                        .misfit = static_cast<Misfit>(refusal->reason())});
  });
  if (std::ranges::count(result.vms, OutcomeCode::kPluginFailed, &VmResult::code) > 0)
    result.plugin_error = ran.message;
  return result;
}

}  // namespace blixard::scheduler
