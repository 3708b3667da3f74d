#include "tests/scheduler/lifecycle/invariants.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "glog/logging.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler::lifecycle {
namespace {

void CheckOwner(const LifecycleTable& table, uint64_t id, const stored::Hold& hold) {
  if (hold.kind() == stored::Hold::MIGRATION) {
    CHECK_EQ(table.vm(hold.vm()).migration().hold(), id)
        << "capacity stays booked for VM " << hold.name();
  } else if (hold.kind() != stored::Hold::TERMINATING) {
    CHECK(table.Has(RecordKind::kSubmission, hold.operation()) &&
          !IsFinished(table.operation(hold.operation())));
  }
}

void CheckCapacity(const ClusterState& state) {
  const Fleet& fleet = state.ledger().fleet();
  std::vector<Resources> booked(fleet.rows()), nominated(fleet.rows());
  for (uint32_t slot = state.vms().NextTaken(0); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1)) {
    const VmPlacement& vm = state.vms().at(slot).placement;
    booked[Fleet::RowOf(vm.node)] = booked[Fleet::RowOf(vm.node)] + vm.resources;
  }
  state.lifecycle().records().Scan(RecordKind::kHold, 0, [&](const stored::Record& record) {
    const stored::Hold& hold = record.hold();
    CheckOwner(state.lifecycle(), record.id(), hold);
    Resources& sum =
        (hold.kind() == stored::Hold::NOMINATION ? nominated : booked).at(hold.node() - 1);
    if (IsBooked(hold)) sum = sum + ResourcesOf(hold);
    return true;
  });
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (!fleet.room(row).is_node()) continue;
    const NodeView node = fleet.view(Fleet::IdOfRow(row));
    CHECK_EQ(node.used, booked[row] + nominated[row]) << node.name;
    CHECK_LE(booked[row].vcpu_milli, node.capacity.vcpu_milli) << node.name;
  }
}

}  // namespace

void CheckInvariants(const ClusterState& state) {
  CheckCapacity(state);
  const LifecycleTable& table = state.lifecycle();
  std::map<uint32_t, uint32_t> transfers;
  uint32_t total = 0;
  table.records().Scan(RecordKind::kVm, 0, [&](const stored::Record& record) {
    const stored::VmRecord& vm = record.vm();
    const std::optional<KnownVm> placed = state.FindVm({vm.tenant(), vm.name()});
    CHECK(placed && placed->id == VmId{record.id()} && placed->node == NodeId{vm.node()})
        << vm.name();
    if (!vm.has_migration()) return true;
    CHECK_EQ(ResourcesOf(table.hold(vm.migration().hold())), placed->resources) << vm.name();
    CHECK(table.index().active.contains(vm.migration().operation())) << vm.name();
    if (!IsMigrating(vm)) return true;
    CHECK_LE(std::max(++transfers[vm.node()], ++transfers[vm.migration().target()]),
             table.settings().migrations_per_node());
    CHECK_LE(++total, table.settings().migrations_per_cluster());
    return true;
  });
}

}  // namespace blixard::scheduler::lifecycle
