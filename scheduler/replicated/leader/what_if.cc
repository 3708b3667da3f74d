#include "scheduler/replicated/leader/what_if.h"

#include <algorithm>
#include <cstdint>

#include "glog/logging.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/lifecycle/editor/state_reader.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/lifecycle/planning/reservation_loan.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {

struct WhatIf::Rules {
  Rules(PlannedState& state, const lifecycle::PlacementPurpose& purpose)
      : reader(state), requests(reader.editor(), purpose) {}

  lifecycle::StateReader reader;
  lifecycle::RequestBuilder requests;
};

WhatIf::WhatIf(const PlacementPlanner& planner, const std::optional<VmKey>& without)
    : state_(planner.planned().applied(), planner.planned().options()) {
  std::optional<VmPlacement> vm;
  state_.applied().Read([&](const ClusterState& state, raft::LogIndex applied) {
    state_.CopyFrom(state, applied);
    // A forecast moves VMs, which must then match the ledger.
    if (lifecycle::MayHoldRoom(state.lifecycle())) state_.FreezeVms(state);
    applied_index_ = applied;
    if (!without) return;
    vm = state.FindVm(*without);
    left_out_ = DescribeVm(state, *without);
  });
  planner.CopyPolicyStateTo(state_);
  if (!vm) return;
  state_.RemoveVm(*without, {*vm, state_.specs().Find(left_out_->needs)});
  // The VM may grow back into what its guest still has, on its node and in its tenant's quota.
  const LifecycleTable& table = state_.lifecycle();
  for (const uint64_t hold : IdsOf(table.index().shrinks_by_vm, static_cast<uint64_t>(vm->id))) {
    CHECK(BookRecord(table.records().Find(RecordKind::kHold, hold), nullptr, state_.specs(),
                     state_.engine().journal));
    state_.ReplaceRecord(RecordKind::kHold, hold, nullptr);
  }
}

WhatIf::~WhatIf() = default;

absl::StatusOr<Claim> WhatIf::BuildRequest(Subject subject, const VmKey& key, const VmNeeds& needs,
                                           absl::string_view labels) {
  const absl::StatusOr<Claim> booking =
      state_.ledger().Resolve({.vm = needs.vm,
                               .tenant = key.tenant,
                               .groups = needs.groups,
                               .until = ExpectedEnd(state_.time(), needs.lifetime_s)});
  if (!booking.ok()) return booking.status();
  const LifecycleTable& table = state_.lifecycle();
  lifecycle::VmRef vm = {.spec = &needs.vm, .name = key.name, .labels = labels};
  lifecycle::PlacementPurpose purpose;
  if (subject == Subject::kStored && left_out_) {
    vm.record = &table.vm(static_cast<uint64_t>(left_out_->id));
  } else if (subject == Subject::kStored) {
    vm.submission = &table.submission(table.FindPending(key));
    purpose = lifecycle::PurposeOf(*vm.submission);
  }
  rules_ = std::make_unique<Rules>(state_, purpose);
  lifecycle::UpdateHeldRoom(rules_->reader.editor(), lifecycle::Tier::kQueue);
  return rules_->requests.Build(identities_, *booking, vm);
}

void WhatIf::UseReservationsOf(absl::string_view tenant) {
  lifecycle::ReleaseSlots(state_, TenantKey(tenant));
}

WhatIf::BatchResult WhatIf::PlaceVms(const Request& request,
                                     absl::FunctionRef<bool()> is_cancelled) {
  stored::Decision decision;
  VmBatchReader reader;
  lifecycle::ControllerState controller_state(state_);
  const commands::Result ran = commands::Run(
      {request, state_, controller_state, decision, reader, is_cancelled}, /*max_bytes=*/0);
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
  if (std::ranges::contains(result.vms, OutcomeCode::kPluginFailed, &VmResult::code))
    result.plugin_error = ran.message;
  return result;
}

}  // namespace blixard::scheduler
