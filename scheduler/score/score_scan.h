// Computes base scores over the columns, in vector code.
#ifndef BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_
#define BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_

#include <cstddef>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "scheduler/index/node_columns.h"
#include "scheduler/index/node_set.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

// The base scores of kBlockRows consecutive rows.
struct ScoredBlock {
  size_t first_row = 0;
  uint64_t hits = 0;  // a bit for each member of the set whose score is below the cutoff
  const float* scores = nullptr;
};

// Calls `visit` in row order for the blocks with hits. It returns the new cutoff; the first is
// infinite. A row that lacks the vCPU, memory or disk of `thresholds` is no hit.
void ScanBaseScores(const NodeSet& set, const FeatureColumns& columns, const ScoreInput& input,
                    const Thresholds& thresholds,
                    absl::FunctionRef<float(const ScoredBlock&)> visit);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_
