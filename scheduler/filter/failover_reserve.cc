// New VMs and growth must leave the failover reserve free. It is no property of a node, so it
// rules out all of them or none.
#include <algorithm>
#include <optional>

#include "scheduler/filter/constraint.h"
#include "scheduler/filter/filters.h"

namespace blixard::scheduler {
namespace {

// The VMs that are about to arrive from unschedulable nodes count against what is free.
int64_t FreeBeyondReserve(const FilterContext& context, size_t dimension) {
  const Fleet::ReserveUse use = context.fleet().failover_reserve(dimension);
  const Exclusion* rule = context.claim.FindHeldCapacity();
  return use.free - use.reserved - (rule != nullptr ? rule->held->displaced()[dimension] : 0);
}

class UsesFailoverReserve final : public Constraint {
 public:
  UsesFailoverReserve(const FilterContext& context, size_t dimension)
      : Constraint(context), dimension_(dimension) {}

  uint32_t Violations(size_t /*row*/) const override { return 1; }
  Shortfall Measure(size_t /*row*/) const override {
    return {.wanted = context_.claim.demand.resources.*kDimensions[dimension_].amount,
            .available = std::max<int64_t>(FreeBeyondReserve(context_, dimension_), 0)};
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return {.words = PadBitmap({}, set.words.size(), context_.arena)};
  }

 private:
  const size_t dimension_;
};

void AddFailoverReserveConstraints(Constraints& constraints) {
  if (const std::optional<size_t> dimension = FindExceededReserve(constraints.context()))
    constraints.AddHard<UsesFailoverReserve>(Misfit::kFailoverReserve, *dimension);
}

}  // namespace

std::optional<size_t> FindExceededReserve(const FilterContext& context) {
  if (!context.claim.must_spare_failover_reserve()) return std::nullopt;
  for (size_t i = 0; i < 2 && context.fleet().failover_reserve_percent() > 0; ++i) {
    const uint32_t wanted = context.claim.demand.resources.*kDimensions[i].amount;
    if (wanted > 0 && wanted > FreeBeyondReserve(context, i)) return i;
  }
  return std::nullopt;
}

constinit const Filter kFailoverReserveFilter = {.reason = Misfit::kFailoverReserve,
                                                 .message = "would use the failover reserve",
                                                 .add = AddFailoverReserveConstraints};

}  // namespace blixard::scheduler
