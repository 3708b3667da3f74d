// Operations on node sets in vector code. Resulting sets live in `arena`.
#ifndef BLIXARD_SCHEDULER_INDEX_SET_KERNELS_H_
#define BLIXARD_SCHEDULER_INDEX_SET_KERNELS_H_

#include <cstddef>

#include "memory_optimization/arena.h"
#include "scheduler/index/node_bounds.h"
#include "scheduler/index/node_columns.h"
#include "scheduler/index/node_set.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

NodeSet Intersect(const NodeSet& set, Bitmap other, memory::Arena& arena);
NodeSet Subtract(const NodeSet& set, Bitmap other, memory::Arena& arena);

// The members that meet `thresholds`.
NodeSet KeepMeeting(const NodeSet& set, const FeatureColumns& columns, const Thresholds& thresholds,
                    memory::Arena& arena);

// Faster, but also keeps members that lack up to an eighth of the vCPU, memory or disk.
NodeSet KeepRoughlyMeeting(const NodeSet& set, const FeatureColumns& columns,
                           const Thresholds& thresholds, memory::Arena& arena);
// The members whose code in `column` is at least `code`.
NodeSet KeepAtLeast(const NodeSet& set, absl::Span<const uint8_t> column, uint8_t code,
                    memory::Arena& arena);
// Sets bit i of `words` to whether values[i] is less or greater than `bound`, as `op` says.
void CompareAll(absl::Span<const int64_t> values, LabelOperator op, int64_t bound,
                absl::Span<uint64_t> words);

// The member that lacks least of `want`, summed over the dimensions as fractions of `want`. The
// lowest row wins a tie. Returns kNoRow for an empty set.
size_t FindSmallestShortfall(NodeSet set, const FeatureColumns& columns, const Resources& want,
                             memory::Arena& arena);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_SET_KERNELS_H_
