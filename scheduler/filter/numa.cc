// A VM that spans k NUMA cells needs k cells with room for an equal share of its vCPU and memory.
// Each must also be physically as large as that share.

#include <bit>
#include <cstddef>
#include <cstdint>

#include "scheduler/filter/filters.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

class NumaCells final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    const Shortfall cells = Measure(row);
    return cells.available < cells.wanted;
  }
  Shortfall Measure(size_t row) const override {
    const Demand& demand = context_.claim.demand;
    const NodeParts& parts = context_.fleet().parts(row);
    return {.wanted = demand.cells,
            .available = parts.cell_count == 0 ? 1 : std::popcount(CellsThatFit(parts, demand))};
  }
  void Require(Thresholds& thresholds) const override {
    const Demand& demand = context_.claim.demand;
    const auto share = [&](uint32_t amount) { return (amount + demand.cells - 1) / demand.cells; };
    const CellSizes sizes =
        SizesOfCell(share(demand.resources.vcpu_milli), share(demand.resources.memory_mib));
    for (size_t i = 0; i < sizes.size(); ++i) {
      thresholds.AtLeast(Lane::kCell + i, sizes[i]);
      if (demand.cells > 1 && i < kSecondCellSizes)
        thresholds.AtLeast(Lane::kSecondCell + i, sizes[i]);
    }
  }
};

void AddNumaConstraints(Constraints& constraints) {
  if (constraints.claim().demand.cells > 0) constraints.AddHard<NumaCells>(Misfit::kCells);
}

}  // namespace

constinit const Filter kNumaFilter = {.reason = Misfit::kCells,
                                      .message = "insufficient NUMA cell capacity",
                                      .add = AddNumaConstraints};

}  // namespace blixard::scheduler
