// Computes base scores over the columns, in vector code.
#ifndef BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_
#define BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_

#include <cstddef>

#include "absl/functional/function_ref.h"
#include "scheduler/index/node_columns.h"
#include "scheduler/index/node_set.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

// Calls `visit(row, score)` in row order for the members of `set` whose base score is below the
// cutoff. `visit` returns the new cutoff; the first is infinite.
void ScanBaseScores(const NodeSet& set, const FeatureColumns& columns, const ScoreInput& input,
                    absl::FunctionRef<float(size_t, float)> visit);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_SCORE_SCAN_H_
