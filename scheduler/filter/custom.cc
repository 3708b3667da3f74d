// The embedding program rejects a node by giving it an infinite score.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "scheduler/filter/filters.h"

namespace blixard::scheduler {
namespace {

class CustomFilter final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return std::ranges::any_of(context_.custom_scores, [&](const CustomScore& score) {
      return !(score(context_.fleet(), Fleet::IdOfRow(row), *context_.claim.vm) < kInfeasible);
    });
  }
  Stage stage() const override { return Stage::kBuiltIn; }
};

void AddCustomConstraints(Constraints& constraints) {
  if (constraints.context().custom_scores.empty()) return;
  constraints.AddHard<CustomFilter>(Misfit::kFilter);
}

}  // namespace

constinit const Filter kCustomFilter = {.reason = Misfit::kFilter,
                                        .message = "rejected by a custom filter",
                                        .add = AddCustomConstraints,
                                        .limits_resize = false};

}  // namespace blixard::scheduler
