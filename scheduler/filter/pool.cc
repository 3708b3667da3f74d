// A node must reach the pools of a VM, and those must have room for its amounts.

#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

using Pool = PoolTable::Pool;

class PoolConstraint : public Constraint {
 public:
  PoolConstraint(const FilterContext& context, PoolId pool) : Constraint(context), pool_(pool) {}

  absl::string_view name() const override {
    return pool_ == kNoPool ? absl::string_view() : pools_.at(pool_).spec.name;
  }
  Stage stage() const override { return Stage::kPrefilter; }

 protected:
  ~PoolConstraint() = default;

  const PoolTable& pools_ = context_.fleet().pools();
  const PoolId pool_;
};

class ReachesPool final : public PoolConstraint {
 public:
  using PoolConstraint::PoolConstraint;

  uint32_t Violations(size_t row) const override {
    return !context_.fleet().attributes(row).MatchesAll(pools_.at(pool_).spec.selector);
  }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    NodeSet kept = set;
    for (const LabelExpression& expression : pools_.at(pool_).spec.selector) {
      kept = Intersect(kept, context_.sets.Matching(expression), context_.arena);
    }
    return kept;
  }
};

// Added only for a pool that is too full, which rules out every node.
class FullPool final : public PoolConstraint {
 public:
  FullPool(const FilterContext& context, PoolId pool, const Shortfall& shortfall)
      : PoolConstraint(context, pool), shortfall_(shortfall) {}

  uint32_t Violations(size_t /*row*/) const override { return 1; }
  Shortfall Measure(size_t /*row*/) const override { return shortfall_; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return {.words = PadBitmap({}, set.words.size(), context_.arena)};
  }

 private:
  const Shortfall shortfall_;
};

// The disk of a new VM, and whatever else it claims of the same pool.
uint64_t WantedAsDefault(const Demand& demand, PoolId pool) {
  uint64_t wanted = demand.pooled_disk_gib;
  for (size_t i = 0; i < demand.pool_count; ++i)
    wanted += demand.pools[i] == pool ? demand.pool_amounts[i] : 0;
  return wanted;
}

bool RefusesUnsizedDisk(const Pool& pool, const Claim& claim) {
  return claim.makes_unsized_disk && pool.available() < 0;
}

bool IsFullDefault(const FilterContext& context, PoolId pool) {
  const Pool& storage = context.fleet().pools().at(pool);
  return !storage.HasRoom(WantedAsDefault(context.claim.demand, pool)) ||
         RefusesUnsizedDisk(storage, context.claim);
}

// Rules out the nodes of one default storage pool that is too full, or of all such if it is
// kNoPool.
class FullDefaultPool final : public PoolConstraint {
 public:
  using PoolConstraint::PoolConstraint;

  uint32_t Violations(size_t row) const override {
    const PoolId pool = pools_.DefaultOf(row);
    return pool_ != kNoPool ? pool == pool_ : pool != kNoPool && IsFullDefault(context_, pool);
  }
  Shortfall Measure(size_t row) const override {
    const PoolId pool = pools_.DefaultOf(row);
    return {.wanted = static_cast<int64_t>(WantedAsDefault(context_.claim.demand, pool)),
            .available = pools_.at(pool).available()};
  }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    const absl::Span<uint64_t> full = PadBitmap({}, set.words.size(), context_.arena);
    for (const PoolId pool : pool_ != kNoPool ? absl::MakeSpan(&pool_, 1) : pools_.defaults()) {
      if (IsFullDefault(context_, pool)) SetRows(pools_.RowsOf(pool), true, full);
    }
    return Subtract(set, full, context_.arena);
  }
};

void AddReachConstraints(Constraints& constraints) {
  PoolTable::ForEachClaim(constraints.claim().demand, [&](PoolId pool, uint64_t /*amount*/) {
    if (constraints.context().fleet().pools().at(pool).spec.selector.empty()) return;
    constraints.AddHard<ReachesPool>(Misfit::kPoolReach, pool);
  });
}

void AddFullDefaultPools(Constraints& constraints) {
  constexpr size_t kMaxNamed = 3;  // each costs a pass over the bitmap
  size_t full = 0;
  for (const PoolId pool : constraints.context().fleet().pools().defaults()) {
    if (!IsFullDefault(constraints.context(), pool)) continue;
    constraints.AddHard<FullDefaultPool>(Misfit::kPoolCapacity, full < kMaxNamed ? pool : kNoPool);
    if (++full > kMaxNamed) return;
  }
}

void AddPoolCapacityConstraints(Constraints& constraints) {
  const Claim& claim = constraints.claim();
  // A preempted VM has kept its amounts.
  if (!claim.demand.uses_pools() || !claim.counts_for_pools ||
      claim.reason == PlacementReason::kPreempted)
    return;
  PoolTable::ForEachClaim(claim.demand, [&](PoolId id, uint64_t amount) {
    const Pool& pool = constraints.context().fleet().pools().at(id);
    const bool is_storage = id == claim.demand.storage_pool;
    if (pool.HasRoom(amount) && !(is_storage && RefusesUnsizedDisk(pool, claim))) return;
    const Constraint::Shortfall shortfall = {.wanted = static_cast<int64_t>(amount),
                                             .available = pool.available()};
    constraints.AddHard<FullPool>(Misfit::kPoolCapacity, id, shortfall);
  });
  if (claim.demand.storage_pool == kNodesDefaultPool) AddFullDefaultPools(constraints);
}

}  // namespace

constinit const Filter kPoolReachFilter = {.reason = Misfit::kPoolReach,
                                           .message = "pool not reachable",
                                           .add = AddReachConstraints,
                                           .describe = [](absl::string_view pool) {
                                             return absl::StrCat("pool \"", pool,
                                                                 "\" not reachable");
                                           }};

constinit const Filter kPoolCapacityFilter = {.reason = Misfit::kPoolCapacity,
                                              .message = "insufficient pool capacity",
                                              .add = AddPoolCapacityConstraints,
                                              .describe = [](absl::string_view pool) {
                                                return absl::StrCat(
                                                    "insufficient capacity in pool \"", pool, "\"");
                                              }};

}  // namespace blixard::scheduler
