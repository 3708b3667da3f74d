#include "scheduler/replicated/store/node_failures.h"

#include <algorithm>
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

bool NodeFailures::IsMassFailure(const stored::Settings& settings) const {
  const int64_t failed = overdue + recently_fenced;
  return overdue > 0 && failed > 1 && failed * 100 > nodes * settings.mass_failure_percent();
}

NodeFailures CountNodeFailures(const Fleet& fleet, const LifecycleTable& table, uint64_t now) {
  const LifecycleIndexes& index = table.index();
  NodeFailures failures = {.nodes = index.agents};
  for (const auto* overdue : {&index.silent, &index.unheard}) {
    for (const uint64_t id : *overdue) {
      if (IsEmptyInMaintenance(fleet, table, NodeId{static_cast<uint32_t>(id)})) {
        --failures.nodes;
      } else {
        ++failures.overdue;
      }
    }
  }
  for (const uint64_t id : index.fenced) {
    const uint64_t until = table.node(NodeId{static_cast<uint32_t>(id)}).recent_until();
    if (now >= until) continue;
    ++failures.recently_fenced;
    ++failures.nodes;
    failures.changes_at = std::min(failures.changes_at, until);
  }
  return failures;
}

bool HasMassFailure(const Fleet& fleet, const LifecycleTable& table, uint64_t now) {
  return (!table.index().silent.empty() || !table.index().unheard.empty()) &&
         CountNodeFailures(fleet, table, now).IsMassFailure(table.settings());
}

}  // namespace blixard::scheduler
