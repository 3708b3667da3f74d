#include "scheduler/filter/constraint.h"

#include <algorithm>

#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {

NodeSet Constraint::Keep(const NodeSet& set, uint32_t limit) const {
  const NodeSet possible = limit == 0 ? KeepRequired(set) : set;
  const absl::Span<uint64_t> words = AllocateArray<uint64_t>(context_.arena, set.words.size());
  std::fill(words.begin(), words.end(), 0);
  size_t count = 0;
  possible.ForEach([&](size_t row) {
    if (Violations(row) > limit) return;
    SetBit(words, row, true);
    ++count;
  });
  context_.work += possible.count;
  return {.words = words, .count = count};
}

NodeSet Constraint::KeepRequired(const NodeSet& set) const {
  Thresholds thresholds;
  Require(thresholds);
  context_.work += set.words.size() / 4;
  return KeepMeeting(set, context_.index.columns(), thresholds, context_.arena);
}

const Constraints::Hard* Constraints::FindViolated(size_t row) const {
  for (const Hard& hard : hard_) {
    if (hard.constraint->Violations(row) > 0) return &hard;
  }
  return nullptr;
}

float Constraints::Penalty(size_t row) const {
  float sum = 0;
  for (const Constraint* soft : soft_) sum += soft->Penalty(soft->Violations(row));
  return sum;
}

}  // namespace blixard::scheduler
