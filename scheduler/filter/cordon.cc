// A cordoned node takes no new VMs. Neither does one that is unavailable, or that the claim
// excludes.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/types/span.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

class NotCordoned final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return context_.fleet().room(row).cordoned; }
  Stage stage() const override { return Stage::kBuiltIn; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.index.schedulable().words, context_.arena);
  }
};

class NotExcluded final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return row / 64 < excluded_.size() && (excluded_[row / 64] >> row % 64 & 1) != 0;
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Subtract(set, PadBitmap(excluded_, set.words.size(), context_.arena), context_.arena);
  }

 private:
  const Bitmap excluded_ = *context_.claim.excluded_rows;
};

void AddCordonConstraints(Constraints& constraints) {
  constraints.AddHard<NotCordoned>(Misfit::kCordoned);
  if (constraints.claim().excluded_rows) constraints.AddHard<NotExcluded>(Misfit::kCordoned);
}

}  // namespace

constinit const Filter kCordonFilter = {.reason = Misfit::kCordoned,
                                        .message = "cordoned",
                                        .add = AddCordonConstraints,
                                        .limits_resize = false};

}  // namespace blixard::scheduler
