// What the tree search and the column scan have in common.
#ifndef BLIXARD_SCHEDULER_SEARCH_CANDIDATE_H_
#define BLIXARD_SCHEDULER_SEARCH_CANDIDATE_H_

#include <algorithm>
#include <cstddef>

#include "scheduler/index/node_set.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {

struct Candidate {
  float score = kInfeasible;
  size_t row = kNoRow;

  // The lower row wins a tie.
  bool IsBetterThan(const Candidate& other) const {
    return score < other.score || (score == other.score && row < other.row && score < kInfeasible);
  }
  void KeepBetter(const Candidate& other) {
    if (other.IsBetterThan(*this)) *this = other;
  }
};

// The fragmentation score has no useful bound, so at most this many of the nodes with the best base
// scores get one. Without it, the best base score wins and the search is exact.
inline size_t ShortlistSize(const ScoreInput& input) {
  if (input.weights.unusable == 0) return 1;
  return input.fleet_has_gpus ? 32 : 8;
}

// What leaving a whole node more free adds to the base score, roughly.
inline float FitWeight(const ScoreInput& in) {
  return in.weights.left + in.weights.uneven / 16 + (in.gpus > 0 ? in.weights.starved : 0);
}

// Checks the hard constraints that the prefilters and the index leave open.
inline bool PassesPerNodeChecks(const Query& query, size_t row) {
  return std::ranges::all_of(query.per_node_constraints(), [&](const Constraint* constraint) {
    return constraint->Violations(row) == 0;
  });
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_CANDIDATE_H_
