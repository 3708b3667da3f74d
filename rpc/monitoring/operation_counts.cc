#include "rpc/monitoring/operation_counts.h"

#include "scheduler/replicated/store/node_failures.h"

namespace blixard::rpc {

OperationCounts CountOperations(const scheduler::ClusterState& state) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::LifecycleIndexes& index = table.index();
  OperationCounts counts = {.migrations = index.migrations_by_operation.size(),
                            .pending_vms = index.pending_names.size(),
                            .preempted_vms = index.victims_by_operation.size(),
                            .restarting_vms = index.failed_vms.size(),
                            .paused_vms = static_cast<uint64_t>(index.paused_vms),
                            .blocked_vms = static_cast<uint64_t>(index.blocked_vms),
                            .kept_disks = static_cast<uint64_t>(index.kept_disks),
                            .kept_disk_gib = static_cast<uint64_t>(index.kept_disk_gib),
                            .duplicated_vms = static_cast<uint64_t>(index.warned_vms),
                            .parked_vms = index.parked_by_node.size(),
                            .agents = static_cast<uint64_t>(index.agents),
                            .unhealthy_nodes = index.unhealthy.size(),
                            .silent_nodes = index.silent.size(),
                            .unheard_nodes = index.unheard.size(),
                            .fenced_nodes = index.fenced.size(),
                            .unreported_nodes = state.lifecycle().unreported_nodes().size(),
                            .has_mass_failure = HasMassFailure(state),
                            .is_fencing_paused = table.cluster().fencing_paused()};
  counts.events = table.last_event();
  for (const uint64_t id : index.active) {
    const scheduler::stored::Operation& operation = table.operation(id);
    if (!scheduler::stored::Operation::Kind_IsValid(operation.kind())) continue;
    ++(operation.blocked() ? counts.blocked : counts.running)[operation.kind()];
  }
  for (size_t i = 0; i < counts.failover_reserve.size(); ++i)
    counts.failover_reserve[i] = state.ledger().fleet().failover_reserve(i);
  const scheduler::PoolTable& pools = state.ledger().fleet().pools();
  for (const scheduler::PoolId id : pools.List()) {
    const scheduler::PoolTable::Pool& pool = pools.at(id);
    counts.pools.push_back({pool.spec.name, pool.used, AllocatableOf(pool.spec)});
  }
  return counts;
}

}  // namespace blixard::rpc
