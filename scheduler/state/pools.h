// The pools of a cluster, what is booked on them, and the default storage pool of each node.
#ifndef BLIXARD_SCHEDULER_STATE_POOLS_H_
#define BLIXARD_SCHEDULER_STATE_POOLS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/pool_spec.h"
#include "scheduler/state/node_partition.h"
#include "scheduler/state/profiles.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

// Part of a Fleet. Copyable. Not thread-safe.
class PoolTable {
 public:
  struct Pool {
    PoolSpec spec{};
    uint64_t used = 0;    // can exceed what is allocatable
    uint32_t claims = 0;  // of VMs, and of capacity that is held for them

    bool HasRoom(uint64_t wanted) const {
      return wanted == 0 || available() >= static_cast<int64_t>(wanted);
    }
    int64_t available() const {
      return static_cast<int64_t>(AllocatableOf(spec).value_or(INT64_MAX) - used);
    }
  };

  PoolId Find(absl::string_view name) const;  // kNoPool if there is none
  const Pool& at(PoolId pool) const { return pools_[pool]; }
  size_t size() const { return numbers_.size(); }
  std::vector<PoolId> List() const;  // by name

  // The pools with PoolSpec::is_default_storage, by name.
  absl::Span<const PoolId> defaults() const { return defaults_; }
  PoolId DefaultOf(size_t row) const {
    return row < default_of_row_.size() ? default_of_row_[row] : kNoPool;
  }
  // The rows whose default is `pool`.
  absl::Span<const NodePartition::Word> RowsOf(PoolId pool) const;
  // A bitmap of the rows that have a default. It may end before the fleet's last row.
  absl::Span<const uint64_t> rows_with_default() const { return rows_with_default_; }

  // Calls `visit(pool, amount)` once for each pool that the demand names.
  static void ForEachClaim(const Demand& demand, const auto& visit) {
    bool has_storage = demand.storage_pool < kNodesDefaultPool;
    for (size_t i = 0; i < demand.pool_count; ++i) {
      const bool is_storage = has_storage && demand.pools[i] == demand.storage_pool;
      has_storage &= !is_storage;
      visit(demand.pools[i],
            uint64_t{demand.pool_amounts[i]} + (is_storage ? demand.pooled_disk_gib : 0));
    }
    if (has_storage) visit(demand.storage_pool, uint64_t{demand.pooled_disk_gib});
  }

 private:
  friend class Fleet;
  friend class Ledger;
  friend class Transaction;

  absl::StatusOr<PoolId> Set(const PoolSpec& spec);
  absl::Status Remove(absl::string_view name);
  // For a DiskBooking. `gib` is negative to give it back.
  void CountUnclaimed(absl::string_view name, int64_t gib);
  // `node` is null for a row without a node.
  void AssignDefault(size_t row, const ProfileView* node);
  void SetDefault(size_t row, PoolId pool);

  std::vector<Pool> pools_;
  SlotSet numbers_;
  memory::FlatMap<std::string, PoolId> by_name_;
  memory::FlatMap<std::string, uint64_t> unclaimed_;  // by name, also of removed pools
  std::vector<PoolId> defaults_;
  std::vector<PoolId> default_of_row_;
  NodePartition rows_by_default_;
  std::vector<uint64_t> rows_with_default_;
};

absl::Status PoolNotFoundError(absl::string_view name);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_POOLS_H_
