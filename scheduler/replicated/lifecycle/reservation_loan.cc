#include "scheduler/replicated/lifecycle/reservation_loan.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "glog/logging.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler::lifecycle {

std::vector<uint64_t> ReleaseSlots(PlannedState& state, absl::string_view tenant) {
  const LifecycleTable& table = state.lifecycle();
  std::vector<uint64_t> slots;
  for (const uint64_t operation : IdsOf(table.index().reservations_by_tenant, tenant)) {
    for (const uint64_t slot : IdsOf(table.index().holds_by_operation, operation)) {
      ReleaseHold(table.hold(slot), state.specs(), state.ledger());
      slots.push_back(slot);
    }
  }
  return slots;
}

void ReservationLoan::OnPlaced(const VmPlacement& vm) {
  if (slots_.empty()) return;
  changed_nodes_.insert(vm.node);
  editor_.WakeAt(0);  // to update the progress
  const auto mismatch = [&](uint64_t id) {
    const stored::Hold& slot = editor_.table().hold(id);
    return std::pair(ResourcesOf(slot) != vm.resources, NodeId{slot.node()} != vm.node);
  };
  const auto best = std::ranges::min_element(slots_, {}, mismatch);
  if (mismatch(*best).first) return;
  editor_.PutReleased(*best, std::nullopt);
  slots_.erase(best);
}

ReservationLoan::~ReservationLoan() {
  for (const uint64_t id : slots_) {
    const stored::Hold& slot = editor_.table().hold(id);
    if (changed_nodes_.contains(NodeId{slot.node()})) {
      editor_.PutReleased(id, Shrink(slot));
    } else {
      CHECK(BookHold(slot, editor_.state().specs(), editor_.state().ledger()));
    }
  }
}

std::optional<stored::Hold> ReservationLoan::Shrink(stored::Hold slot) const {
  const Fleet& fleet = editor_.fleet();
  const size_t row = Fleet::RowOf(NodeId{slot.node()});
  Resources size = ResourcesOf(slot);
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    uint32_t& amount = size.*kDimensions[i].amount;
    amount = std::min<uint32_t>(amount, std::max(fleet.room(row).free[i], 0));
  }
  const Demand demand =
      fleet.Count(DecodedVm(size, editor_.state().specs().Find(slot.needs())).config().spec);
  if (!IsValidResources(size) || CheckParts(fleet.parts(row), demand) != Misfit::kNone)
    return std::nullopt;
  const Holding parts = PickParts(fleet.parts(row), demand);
  SetResources(size, slot);
  slot.set_cells(parts.cells);
  slot.set_gpus(parts.devices);
  return slot;
}

}  // namespace blixard::scheduler::lifecycle
