#include "tests/scheduler/lifecycle/invariants.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "glog/logging.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler::lifecycle {
namespace {

void CheckOwner(const LifecycleTable& table, uint64_t id, const stored::Hold& hold) {
  if (hold.kind() == stored::Hold::MIGRATION) {
    CHECK_EQ(table.vm(hold.vm()).migration().hold(), id)
        << "capacity stays booked for VM " << hold.name();
  } else if (hold.kind() == stored::Hold::SHRINK) {
    CHECK(!table.Has(RecordKind::kVm, hold.vm()) || table.vm(hold.vm()).node() == hold.node());
  } else if (hold.removal() == stored::Hold::RELEASE) {
    CHECK_EQ(table.operation(hold.operation()).deletion().vm(), hold.vm());
    CHECK(!table.Has(RecordKind::kVm, hold.vm()));
  } else if (hold.kind() != stored::Hold::TERMINATING) {
    const stored::Operation& operation = table.operation(hold.operation());
    CHECK(hold.vm() != 0 ? operation.kind() == stored::Operation::RECOVER
                         : table.Has(RecordKind::kSubmission, hold.operation()));
    CHECK(!IsFinished(operation));
  }
}

// What a VM takes from its node.
Resources OnNode(Resources resources, absl::string_view needs) {
  const VmSpec vm = StoredNeeds(resources, needs).vm;
  if (!vm.storage_pool.empty()) resources.disk_gib = 0;
  if (vm.huge_page_mib != 0) resources.memory_mib = 1;
  return resources;
}

VmDetails DetailsAt(const ClusterState& state, uint32_t slot) {
  std::string tenant;
  state.texts().Read(state.vms().at(slot).texts.tenant, tenant);
  return DescribeVm(state, {tenant, state.vms().at(slot).name.view()}).value();
}

// A VM is booked once, also while it moves. Only other holds and preempted VMs may add to that.
void CheckPools(const ClusterState& state) {
  const PoolTable& pools = state.ledger().fleet().pools();
  if (pools.size() == 0) return;
  std::map<std::string, uint64_t> used;
  for (uint32_t slot = state.vms().NextTaken(0); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1)) {
    const VmDetails details = DetailsAt(state, slot);
    const VmSpec vm = StoredNeeds(details.resources, details.needs).vm;
    used[vm.storage_pool] += vm.resources.disk_gib;
    for (const auto& [name, amount] : vm.pools) used[name] += amount;
  }
  bool has_others = false;
  state.lifecycle().records().Scan(RecordKind::kHold, 0, [&](const stored::Record& record) {
    has_others |= record.hold().kind() != stored::Hold::MIGRATION;
    return true;
  });
  state.lifecycle().records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    has_others |= record.submission().vm() != 0;
    return true;
  });
  std::map<std::string, uint64_t> with_disks = used;
  state.lifecycle().records().Scan(RecordKind::kDisks, 0, [&](const stored::Record& record) {
    with_disks[record.disks().pool()] += record.disks().pool_gib();
    return true;
  });
  for (const PoolId id : pools.List()) {
    const PoolTable::Pool& pool = pools.at(id);
    const uint64_t expected = with_disks[pool.spec.name];
    CHECK(has_others ? pool.used >= expected : pool.used == expected)
        << pool.spec.name << ": " << pool.used;
    CHECK_LE(used[pool.spec.name], AllocatableOf(pool.spec).value_or(UINT64_MAX)) << pool.spec.name;
  }
}

// A record agrees with its VM or operation, and the two book the disks once.
void CheckDisks(const ClusterState& state, uint64_t id, const stored::Disks& disks) {
  const LifecycleTable& table = state.lifecycle();
  const VmKey key(disks.tenant(), disks.name());
  const bool is_placed = table.Has(RecordKind::kVm, id);
  const bool exists = is_placed || table.submission(table.FindPending(key)).vm() == id;
  CHECK_EQ(disks.state() == stored::Disks::IN_USE, exists) << disks.name();
  CHECK_EQ(disks.state() == stored::Disks::DELETING,
           !IdsOf(table.index().deletions_by_vm, id).empty())
      << disks.name();
  const uint32_t size = std::max(disks.requested_gib(), disks.report().size_gib());
  if (is_placed) {
    const VmPlacement vm = state.FindVm(key).value();
    CHECK(vm.node == NodeId{disks.node()}) << disks.name();
    CHECK_EQ(vm.resources.disk_gib + disks.quota_gib(), size) << disks.name();
  } else if (disks.state() == stored::Disks::RELEASED) {
    CHECK_EQ(disks.quota_gib() + disks.pool_gib() + disks.node_gib(), 0U) << disks.name();
    CHECK(table.Has(RecordKind::kOperation, disks.operation())) << disks.name();
  } else {
    CHECK(disks.quota_gib() == size || disks.state() == stored::Disks::DELETING) << disks.name();
    CHECK(disks.pool_gib() == size || disks.pool().empty() || exists) << disks.name();
  }
}

void CheckCapacity(const ClusterState& state) {
  const Fleet& fleet = state.ledger().fleet();
  std::vector<Resources> booked(fleet.rows()), nominated(fleet.rows());
  for (uint32_t slot = state.vms().NextTaken(0); slot != VmTable::kNoSlot;
       slot = state.vms().NextTaken(slot + 1)) {
    const VmPlacement& vm = state.vms().at(slot).placement;
    booked[Fleet::RowOf(vm.node)] =
        booked[Fleet::RowOf(vm.node)] + OnNode(vm.resources, DetailsAt(state, slot).needs);
  }
  state.lifecycle().records().Scan(RecordKind::kHold, 0, [&](const stored::Record& record) {
    const stored::Hold& hold = record.hold();
    CheckOwner(state.lifecycle(), record.id(), hold);
    Resources& sum =
        (hold.kind() == stored::Hold::NOMINATION ? nominated : booked).at(hold.node() - 1);
    if (IsBooked(hold)) sum = sum + OnNode(ResourcesOf(hold), hold.needs());
    return true;
  });
  state.lifecycle().records().Scan(RecordKind::kDisks, 0, [&](const stored::Record& record) {
    CheckDisks(state, record.id(), record.disks());
    if (const NodeId node = FindLastNode(fleet, record.disks()); node != kNoNode)
      booked[Fleet::RowOf(node)].disk_gib += record.disks().node_gib();
    return true;
  });
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (!fleet.room(row).is_node()) continue;
    const NodeView node = fleet.view(Fleet::IdOfRow(row));
    CHECK_EQ(node.used, booked[row] + nominated[row]) << node.name;
  }
}

void CheckBudgetsOfVictims(const LifecycleTable& table) {
  table.records().Scan(RecordKind::kSubmission, 0, [](const stored::Record& record) {
    const stored::Submission& request = record.submission();
    if (request.vm() == 0 || request.stopped()) return true;
    const NewVm vm = ReadBatch(request.batch()).at(0);
    CHECK(std::ranges::equal(request.groups(), StoredNeeds(vm.resources, vm.needs).groups))
        << vm.name << " is preempted, but does not count against its budgets";
    return true;
  });
}

}  // namespace

void CheckNoNodeIsOverfull(const ClusterState& state) {
  const Fleet& fleet = state.ledger().fleet();
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (!fleet.room(row).is_node()) continue;
    const NodeView node = fleet.view(Fleet::IdOfRow(row));
    uint64_t booked = node.used.vcpu_milli;
    for (const uint64_t id : IdsOf(state.lifecycle().index().holds_by_node, Fleet::IdOfRow(row))) {
      const stored::Hold& hold = state.lifecycle().hold(id);
      if (hold.kind() == stored::Hold::NOMINATION) booked -= hold.vcpu_milli();
    }
    CHECK_LE(booked, node.capacity.vcpu_milli) << node.name;
  }
}

void CheckInvariants(const ClusterState& state) {
  CheckCapacity(state);
  CheckPools(state);
  CheckBudgetsOfVictims(state.lifecycle());
  const LifecycleTable& table = state.lifecycle();
  CHECK_EQ(table.index().user_data.size(), table.index().user_data_references.size());
  std::map<uint32_t, uint32_t> transfers;
  uint32_t total = 0;
  table.records().Scan(RecordKind::kVm, 0, [&](const stored::Record& record) {
    const stored::VmRecord& vm = record.vm();
    const std::optional<VmPlacement> placed = state.FindVm({vm.tenant(), vm.name()});
    CHECK(placed && placed->id == VmId{record.id()} && placed->node == NodeId{vm.node()})
        << vm.name();
    if (vm.preempted_by() != 0)
      CHECK(!IdsOf(table.index().holds_by_operation, vm.preempted_by()).empty()) << vm.name();
    if (!vm.has_migration()) return true;
    CHECK(!StoredNeeds(placed->resources, DescribeVm(state, {vm.tenant(), vm.name()})->needs)
               .vm.local_disks ||
          vm.name() == "moved")
        << vm.name();
    Resources running = placed->resources;
    for (const uint64_t hold : IdsOf(table.index().shrinks_by_vm, record.id()))
      running = running + ResourcesOf(table.hold(hold));
    const Resources held = ResourcesOf(table.hold(vm.migration().hold()));
    // A queued guest may have stopped since.
    CHECK(held == running || (running == placed->resources && held.vcpu_milli > running.vcpu_milli))
        << vm.name();
    CHECK(table.index().active.contains(vm.migration().operation())) << vm.name();
    if (!IsMigrating(vm)) return true;
    CHECK_LE(std::max(++transfers[vm.node()], ++transfers[vm.migration().target()]),
             table.settings().migrations_per_node());
    // In later phases, a migration that awaits a silent node has given its slot back.
    total += vm.migration().phase() <= stored::Migration::TRANSFER;
    CHECK_LE(total, table.settings().migrations_per_cluster());
    return true;
  });
}

}  // namespace blixard::scheduler::lifecycle
