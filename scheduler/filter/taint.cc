// Taints and tolerations. NoSchedule is a hard constraint, and PreferNoSchedule a soft one.

#include <cstddef>
#include <cstdint>

#include "absl/types/span.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/labels.h"

namespace blixard::scheduler {
namespace {

class Tolerated final : public Constraint {
 public:
  Tolerated(const FilterContext& context, TaintEffect effect)
      : Constraint(context), tolerations_(context.claim.vm->tolerations), effect_(effect) {}

  uint32_t Violations(size_t row) const override {
    return context_.fleet().attributes(row).CountUntolerated(tolerations_, effect_);
  }
  float Penalty(uint32_t violations) const override {
    return kPreferencePenalty * static_cast<float>(violations);
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    return Intersect(set, context_.sets.Tolerated(tolerations_, effect_, limit, context_.arena),
                     context_.arena);
  }

 private:
  const absl::Span<const Toleration> tolerations_;
  const TaintEffect effect_;
};

void AddTaintConstraints(Constraints& constraints) {
  if (!constraints.context().fleet().profiles().has_taints()) return;
  constraints.AddHard<Tolerated>(Misfit::kTaint, TaintEffect::kNoSchedule);
  constraints.AddSoft<Tolerated>(TaintEffect::kPreferNoSchedule);
}

}  // namespace

constinit const Filter kTaintFilter = {.reason = Misfit::kTaint,
                                       .message = "untolerated taint",
                                       .add = AddTaintConstraints,
                                       .limits_resize = false};

}  // namespace blixard::scheduler
