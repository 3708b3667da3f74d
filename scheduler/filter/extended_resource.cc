// A node must have enough of each extended resource.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "scheduler/filter/filters.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

class ExtendedResources final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return Measure(row).wanted > 0; }
  Shortfall Measure(size_t row) const override {
    const LackingOther lack = FindLackingOther(context_.fleet().parts(row), context_.claim.demand);
    return {.wanted = lack.wanted, .available = lack.available};
  }
  absl::string_view name() const override {
    const Claim& claim = context_.claim;
    return claim.demand.huge_memory_mib != 0 && claim.demand.other_count == 1 ? "huge pages" : "";
  }
  void Require(Thresholds& thresholds) const override {
    const Demand& demand = context_.claim.demand;
    uint32_t largest = 0;
    for (size_t i = 0; i < demand.other_count; ++i) {
      const auto [kind, amount] = demand.others[i];
      const bool exists = kind != Demand::kUnknownKind;
      largest = std::max(largest, exists ? amount : kMaxAmount);
      if (!exists) continue;
      thresholds.all_extended |= FoldBits(uint64_t{1} << kind);
      thresholds.AtLeast(ExtendedLane(kind), amount);
    }
    thresholds.AtLeast(Most::kExtended, largest);
  }
};

void AddExtendedResourceConstraints(Constraints& constraints) {
  if (constraints.claim().demand.other_count == 0) return;
  constraints.AddHard<ExtendedResources>(Misfit::kOther);
}

}  // namespace

constinit const Filter kExtendedResourceFilter = {
    .reason = Misfit::kOther,
    .message = "insufficient extended resource",
    .add = AddExtendedResourceConstraints,
    .describe = [](absl::string_view name) { return absl::StrCat("insufficient ", name); }};

}  // namespace blixard::scheduler
