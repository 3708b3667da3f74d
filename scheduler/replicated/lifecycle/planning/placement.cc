#include "scheduler/replicated/lifecycle/planning/placement.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler::lifecycle {

Result NewVmResolver::Resolve(Transaction& transaction, const NewVm& vm,
                              std::optional<DecodedVm>& spec, VmToPlace& resolved) {
  const PlannedState& state = editor_.state();
  const NodeId node = vm.node.empty() ? kNoNode : editor_.fleet().Find(vm.node);
  if (node == kNoNode && !vm.node.empty())
    return Refuse(OutcomeCode::kNotFound, "node \"", vm.node, "\" not found");
  spec = state.specs().Decode(vm.resources, vm.needs);
  if (!spec) return Refuse(OutcomeCode::kInvalid, "VM \"", vm.name, "\" has invalid constraints");
  if (node == kNoNode && spec->config().spec.policy == kManualPolicy)
    return Refuse(OutcomeCode::kInvalid, "VM \"", vm.name, "\" has the manual policy but no node");
  if (const absl::Status found = editor_.fleet().CheckPoolsExist(spec->config().spec); !found.ok())
    return Refuse(OutcomeCode::kNoPool, found.message());
  const absl::StatusOr<Claim> claim =
      transaction.Resolve(spec->For(tenant_, ExpectedEnd(state.time(), spec->config().lifetime_s)));
  if (!claim.ok()) {
    return Refuse(absl::IsNotFound(claim.status()) ? OutcomeCode::kNoGroup : CodeOf(claim.status()),
                  claim.status().message());
  }
  const VmRef ref = {
      .spec = claim->vm, .submission = submission_, .name = vm.name, .labels = vm.labels};
  resolved = {.claim = requests_.Build(transaction.arena(), *claim, ref),
              .node = node,
              .is_running = vm.runs,
              .devices = vm.devices,
              .cells = vm.cells};
  if (resolved.claim.demand.storage_pool == kNodesDefaultPool &&
      vm.needs.size() + kMaxStoragePoolBytes > kMaxSpecBytes)
    return Refuse(OutcomeCode::kInvalid, "the constraints of VM \"", vm.name, "\" are too large");
  return {};
}

VmBatch::VmBatch(Editor& editor, absl::string_view tenant, const stored::Submission* submission,
                 const PlacementPurpose& purpose)
    : editor_(editor), resolver_(editor, tenant, submission, purpose), loan_(editor, tenant) {
  if (!purpose.ignores_held_room) UpdateHeldRoom(editor, Tier::kQueue);
}

BatchEnd VmBatch::Place(const BatchSize& size) {
  is_single_ = size.vms == 1;
  const BatchEnd end = PlanBatch(editor_.state().engine(), size, *this);
  loan_.Settle();
  if (end == BatchEnd::kGaveUp && IsCancelled()) {
    Restart();  // drops the refusals of the first attempt
    has_deferred_ = ran_out_of_time_ = true;
  }
  return end != BatchEnd::kCommitted && has_deferred_ ? BatchEnd::kDeferred : end;
}

std::optional<VmToPlace> VmBatch::Next(Transaction& transaction) {
  const size_t position = position_++;
  const std::optional<NewVm> read = Read();
  if (!read) return std::nullopt;
  vm_ = *read;
  VmToPlace vm;
  if (Result resolved = resolver_.Resolve(transaction, vm_, spec_, vm); !resolved.ok()) {
    OnInvalid(std::move(resolved));
    return std::nullopt;
  }
  loan_.Lend(transaction, position, vm);
  if (is_single_ && vm.claim.FindHeldCapacity() != nullptr) DisplaceHolds(vm);
  return vm;
}

void VmBatch::OnDecision(Transaction& transaction, const VmToPlace& vm, const Decision& decision) {
  if (!decision.is_placed()) {
    const bool is_withheld =
        decision.verdict == Decision::Verdict::kNoFit && FitsWithheldCapacity(vm);
    const Decision refusal =
        is_withheld ? Decision{.verdict = Decision::Verdict::kDeferred} : decision;
    has_deferred_ |= refusal.verdict == Decision::Verdict::kDeferred;
    return OnRefused(vm, refusal);
  }
  const Holding& holding = decision.holding;
  loan_.OnPlaced(transaction, *vm.claim.vm, holding.node);
  const VmPlacement placement = {.node = holding.node,
                                 .resources = vm.claim.vm->resources,
                                 .until = vm.claim.until,
                                 .devices = holding.devices,
                                 .cells = holding.cells};
  vm_.storage_pool = editor_.fleet().FindJoinedPool(vm.claim.demand, holding.node);
  OnPlaced(transaction,
           {placement, vm_.storage_pool.empty() ? spec_->needs() : editor_.NeedsInPool(vm_),
            spec_->config().lifetime_s});
}

bool VmBatch::Restart() {
  if (!Rewind()) return false;
  position_ = 0;
  has_deferred_ = false;
  return true;
}

// Room is held on particular nodes. A VM that has no choice gets one of them if others will do for
// the VMs that it is held for.
void VmBatch::DisplaceHolds(VmToPlace& vm) {
  if (vm.is_running ||
      (vm.node == kNoNode && !vm.claim.demand.has_selector && vm.claim.group_count == 0))
    return;
  Engine& engine = editor_.state().engine();
  Transaction trial(engine.journal);
  if (PlanPlacement(engine, trial, vm).verdict != Decision::Verdict::kNoFit) return;
  const Claim claim = resolver_.requests().Without(kHeldRoomRule, vm.claim).value();
  // The held VMs count against the failover reserve wherever they go.
  if (const Query query(engine, vm.claim); std::ranges::contains(
          query.constraints().hard(), Misfit::kFailoverReserve, &Constraints::Hard::reason))
    return;
  const Decision decision = PlanPlacement(engine, trial, {.claim = claim, .node = vm.node});
  if (decision.is_placed() && CanDisplaceHolds(editor_))
    vm = {.claim = claim, .node = decision.holding.node};
}

bool VmBatch::FitsWithheldCapacity(const VmToPlace& vm) {
  const std::optional<Claim> claim = resolver_.requests().Without(kEarlierWorkRule, vm.claim);
  if (!claim) return false;
  Transaction trial(editor_.state().engine().journal);
  return PlanPlacement(editor_.state().engine(), trial, {.claim = *claim, .node = vm.node})
      .is_placed();
}

}  // namespace blixard::scheduler::lifecycle
