#include "scheduler/replicated/lifecycle/planning/reservation_loan.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/operations/trial.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler::lifecycle {
namespace {

// A slot's mark is one of these, or kLentTo plus the position of a VM.
constexpr uint32_t kBooked = 0;
constexpr uint32_t kUsed = 1;
constexpr uint32_t kLentToAll = 2;
constexpr uint32_t kLentTo = 3;

}  // namespace

void ReleaseSlots(PlannedState& state, absl::string_view tenant) {
  const LifecycleTable& table = state.lifecycle();
  Transaction transaction(state.engine().journal);
  for (const uint64_t operation : IdsOf(table.index().reservations_by_tenant, tenant)) {
    for (const uint64_t slot : IdsOf(table.index().holds_by_operation, operation))
      ReleaseHold(table.hold(slot), state.specs(), transaction);
  }
  transaction.Commit();
}

ReservationLoan::ReservationLoan(Editor& editor, absl::string_view tenant) : editor_(editor) {
  if (!editor.index().reservation_counts.contains(tenant)) return;
  for (const uint64_t operation : IdsOf(editor.index().reservations_by_tenant, tenant)) {
    const NewVm vm = ReadBatch(editor.table().submission(operation).batch()).at(0);
    for (const uint64_t slot : IdsOf(editor.index().holds_by_operation, operation))
      slots_.push_back({.id = slot, .shape = shapes_.size()});
    shapes_.push_back(editor.state().specs().Decode(vm.resources, vm.needs)->config().spec);
  }
  CHECK_LE(slots_.size(), editor.controller_state().slot_marks.size());
  editor.controller_state().slot_marks.fill(kBooked);
}

bool ReservationLoan::Matches(size_t slot, const VmSpec& vm) const {
  const VmSpec& shape = shapes_[slots_[slot].shape];
  const auto is_required = [&](const LabelExpression& each) {
    return std::ranges::contains(vm.required, each);
  };
  return mark(slot) != kUsed && vm.resources == shape.resources && vm.others == shape.others &&
         vm.pools == shape.pools && vm.storage_pool == shape.storage_pool &&
         vm.huge_page_mib == shape.huge_page_mib && vm.cells == shape.cells &&
         vm.devices.count == shape.devices.count && vm.devices.share == shape.devices.share &&
         std::ranges::all_of(shape.required, is_required) &&
         (shape.alternatives.empty() || vm.alternatives == shape.alternatives);
}

void ReservationLoan::Release(Transaction& transaction, size_t slot, uint32_t as) {
  if (mark(slot) == kBooked) ReleaseHold(hold(slot), editor_.state().specs(), transaction);
  transaction.Save(mark(slot)) = as;
}

void ReservationLoan::Lend(Transaction& transaction, size_t position, VmToPlace& vm) {
  if (slots_.empty()) return;
  const auto own = static_cast<uint32_t>(kLentTo + position);
  for (size_t slot = 0; slot < slots_.size(); ++slot) {
    if (mark(slot) != own) continue;
    vm.node = NodeId{hold(slot).node()};
    vm.claim.may_use_failover_reserve = true;
    return;
  }
  Engine& engine = editor_.state().engine();
  for (size_t slot = 0; slot < slots_.size(); ++slot) {
    const NodeId node{hold(slot).node()};
    if (mark(slot) >= kLentTo || (vm.node != kNoNode && vm.node != node) ||
        !Matches(slot, *vm.claim.vm))
      continue;
    Transaction trial(engine.journal);
    Release(trial, slot, own);
    Claim promised = vm.claim;
    promised.may_use_failover_reserve = true;
    if (!vm.is_running && CheckNode(engine, promised, node, CheckFor::kPlacement) != Misfit::kNone)
      continue;
    trial.Commit();
    vm.claim = promised;
    vm.node = node;
    return;
  }
  const auto fits_no_node = [&] {
    Transaction trial(engine.journal);
    return PlanPlacement(engine, trial, vm).verdict == Decision::Verdict::kNoFit;
  };
  if (fits_no_node()) LendAll(transaction);
}

void ReservationLoan::LendAll(Transaction& transaction) {
  for (size_t slot = 0; slot < slots_.size(); ++slot) {
    if (mark(slot) == kBooked) Release(transaction, slot, kLentToAll);
  }
}

void ReservationLoan::OnPlaced(Transaction& transaction, const VmSpec& vm, NodeId node) {
  for (size_t slot = 0; slot < slots_.size(); ++slot) {
    if (mark(slot) != kBooked && NodeId{hold(slot).node()} == node && Matches(slot, vm))
      return Release(transaction, slot, kUsed);
  }
}

void ReservationLoan::Settle() {
  for (size_t slot = 0; slot < slots_.size(); ++slot) {
    if (mark(slot) == kBooked) continue;
    editor_.PutReleased(slots_[slot].id, mark(slot) == kUsed ? std::nullopt : Shrink(hold(slot)));
  }
}

std::optional<stored::Hold> ReservationLoan::Shrink(stored::Hold slot) const {
  const Fleet& fleet = editor_.fleet();
  const auto demand_of = [&](const Resources& size) {
    return fleet.Count(DecodedVm(size, editor_.state().specs().Find(slot.needs())).config().spec);
  };
  Resources size = ResourcesOf(slot);
  const Demand whole = demand_of(size);
  bool has_pools = true;
  PoolTable::ForEachClaim(whole, [&](PoolId pool, uint64_t amount) {
    has_pools &= fleet.pools().at(pool).HasRoom(amount);
  });
  if (!has_pools) return std::nullopt;
  if (FitsAsGiven(fleet, whole, HoldingOf(slot))) return slot;
  const size_t row = Fleet::RowOf(NodeId{slot.node()});
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const auto free = static_cast<uint32_t>(std::max(fleet.room(row).free[i], 0));
    if (whole.resources.*kDimensions[i].amount > free) size.*kDimensions[i].amount = free;
  }
  const Demand demand = demand_of(size);
  if (!IsValidResources(size) || CheckParts(fleet.parts(row), demand) != Misfit::kNone)
    return std::nullopt;
  const Holding parts = PickParts(fleet.parts(row), demand);
  SetResources(size, slot);
  slot.set_cells(parts.cells);
  slot.set_gpus(parts.devices);
  return slot;
}

}  // namespace blixard::scheduler::lifecycle
