#include "scheduler/replicated/store/node_failures.h"

#include <cstdint>

namespace blixard::scheduler {

bool IsEmptyInMaintenance(const Fleet& fleet, const LifecycleTable& table, NodeId node) {
  const stored::NodeRecord& record = table.node(node);
  // The fleet counts booked holds among the VMs.
  uint32_t idle = 0;
  for (const uint64_t id : IdsOf(table.index().holds_by_node, node))
    idle += IsBooked(table.hold(id)) && !IsForGuest(table.hold(id));
  for (const uint64_t id : IdsOf(table.index().parked_by_node, node)) {
    const stored::VmRecord& vm = table.vm(id);
    // A forced quorum outdates the report, and a host that is off cannot repeat it.
    const bool is_confirmed = !HasAgent(record) || record.fenced() ||
                              record.incarnation() <= table.cluster().generation_base() ||
                              vm.down_generation() == GenerationOf(table, vm);
    idle += vm.observed() == stored::VM_STOPPED && is_confirmed && !IsMigrating(vm);
  }
  return fleet.is_cordoned(node) && fleet.room(Fleet::RowOf(node)).vms == idle &&
         record.unknown_vms().empty() && !OwesReport(record);
}

bool HasMassFailure(const Fleet& fleet, const LifecycleTable& table, uint64_t now) {
  const LifecycleIndexes& index = table.index();
  int64_t nodes = index.agents;
  int64_t failed = 0;
  for (const auto* overdue : {&index.silent, &index.unheard}) {
    for (const uint64_t id : *overdue) {
      if (IsEmptyInMaintenance(fleet, table, NodeId{static_cast<uint32_t>(id)})) {
        --nodes;
      } else {
        ++failed;
      }
    }
  }
  if (failed == 0) return false;
  for (const uint64_t id : index.fenced) {
    const bool is_recent = now < table.node(NodeId{static_cast<uint32_t>(id)}).recent_until();
    failed += is_recent;
    nodes += is_recent;
  }
  return failed > 1 && failed * 100 > nodes * table.settings().mass_failure_percent();
}

}  // namespace blixard::scheduler
