// Node affinity: required and preferred label expressions.

#include <cstddef>
#include <cstdint>

#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/vm_spec.h"

namespace blixard::scheduler {
namespace {

class Selector final : public Constraint {
 public:
  Selector(const FilterContext& context, const LabelExpression& expression, float penalty = 0)
      : Constraint(context), expression_(expression), penalty_(penalty) {}

  uint32_t Violations(size_t row) const override {
    return !context_.fleet().attributes(row).Matches(expression_);
  }
  float Penalty(uint32_t violations) const override { return violations > 0 ? penalty_ : 0; }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    return limit > 0 ? set : Intersect(set, context_.sets.Matching(expression_), context_.arena);
  }

 private:
  const LabelExpression& expression_;
  const float penalty_;
};

class Alternatives final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return !context_.fleet().attributes(row).MatchesAlternatives(*context_.claim.vm);
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    NodeSet unmatched = set;
    for (const auto& alternative : context_.claim.vm->alternatives) {
      NodeSet matched = unmatched;
      for (const LabelExpression& expression : alternative) {
        matched = Intersect(matched, context_.sets.Matching(expression), context_.arena);
        context_.work += set.words.size() / 32;
      }
      unmatched = Subtract(unmatched, matched.words, context_.arena);
    }
    return Subtract(set, unmatched.words, context_.arena);
  }
};

void AddSelectorConstraints(Constraints& constraints) {
  const VmSpec& vm = *constraints.claim().vm;
  for (const LabelExpression& expression : vm.required) {
    constraints.AddHard<Selector>(Misfit::kLabels, expression);
  }
  if (!vm.alternatives.empty()) constraints.AddHard<Alternatives>(Misfit::kLabels);
  float total = 0;
  for (const Preference& preference : vm.preferred) total += static_cast<float>(preference.weight);
  for (const Preference& preference : vm.preferred) {
    const float share = static_cast<float>(preference.weight) / total;
    constraints.AddSoft<Selector>(preference.expression, kPreferencePenalty * share);
  }
}

}  // namespace

constinit const Filter kSelectorFilter = {.reason = Misfit::kLabels,
                                          .message = "label selector mismatch",
                                          .add = AddSelectorConstraints,
                                          .limits_resize = false};

}  // namespace blixard::scheduler
