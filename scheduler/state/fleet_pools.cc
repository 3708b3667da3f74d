// The members of Fleet that concern pools.

#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

absl::Status Fleet::SetPool(const PoolSpec& pool) {
  const PoolId before = pools_.Find(pool.name);
  const bool keeps_nodes = before != kNoPool && pools_.at(before).spec.selector == pool.selector &&
                           pools_.at(before).spec.is_default_storage == pool.is_default_storage;
  const absl::StatusOr<PoolId> id = pools_.Set(pool);
  if (!id.ok() || keeps_nodes) return id.status();
  for (size_t row = 0; row < rows(); ++row) {
    const PoolId current = pools_.DefaultOf(row);
    if (current == *id) {
      AssignDefaultPool(row);
    } else if (pool.is_default_storage && rooms_[row].is_node() &&
               attributes(row).MatchesAll(pool.selector) &&
               (current == kNoPool || pool.name < pools_.at(current).spec.name)) {
      pools_.SetDefault(row, *id);
    }
  }
  return absl::OkStatus();
}

absl::Status Fleet::RemovePool(absl::string_view name) {
  const PoolId pool = pools_.Find(name);
  absl::Status status = pools_.Remove(name);
  for (size_t row = 0; status.ok() && row < rows(); ++row) {
    if (pools_.DefaultOf(row) == pool) AssignDefaultPool(row);
  }
  return status;
}

void Fleet::AssignDefaultPool(size_t row) {
  const ProfileView node = attributes(row);
  pools_.AssignDefault(row, rooms_[row].is_node() ? &node : nullptr);
}

absl::Status Fleet::CheckPoolsExist(const VmSpec& vm) const {
  for (const NamedAmount& pool : vm.pools) {
    if (pools_.Find(pool.name) == kNoPool) return PoolNotFoundError(pool.name);
  }
  const bool is_known = vm.storage_pool.empty() || pools_.Find(vm.storage_pool) != kNoPool;
  return is_known ? absl::OkStatus() : PoolNotFoundError(vm.storage_pool);
}

void Fleet::CountPools(const VmSpec& vm, Demand& demand) const {
  for (const auto& [name, amount] : vm.pools) {
    const PoolId pool = pools_.Find(name);
    if (pool == kNoPool) continue;
    demand.pools[demand.pool_count] = pool;
    demand.pool_amounts[demand.pool_count++] = amount;
  }
  if (!vm.storage_pool.empty()) {
    demand.storage_pool = pools_.Find(vm.storage_pool);
    demand.pooled_disk_gib = std::exchange(demand.resources.disk_gib, 0);
  }
  demand.has_selector = true;
}

void Fleet::DeferDisk(const VmSpec& vm, Demand& demand) const {
  if (pools_.defaults().empty() || vm.local_disks || demand.resources.disk_gib == 0)
    return;  // or it has a pool
  demand.storage_pool = kNodesDefaultPool;
  demand.pooled_disk_gib = std::exchange(demand.resources.disk_gib, 0);
}

Demand Fleet::BindDisk(Demand demand, NodeId node) const {
  if (demand.storage_pool != kNodesDefaultPool) return demand;
  demand.storage_pool = pools_.DefaultOf(RowOf(node));
  if (demand.storage_pool == kNoPool) {
    demand.resources.disk_gib = std::exchange(demand.pooled_disk_gib, 0);
  } else {
    demand.has_selector = true;
  }
  return demand;
}

absl::string_view Fleet::FindJoinedPool(const Demand& demand, NodeId node) const {
  const PoolId pool = pools_.DefaultOf(RowOf(node));
  if (demand.storage_pool != kNodesDefaultPool || pool == kNoPool) return {};
  return pools_.at(pool).spec.name;
}

}  // namespace blixard::scheduler
