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

// The member that lacks least of `want`, summed over the dimensions as fractions of `want`. The
// lowest row wins a tie. Returns kNoRow for an empty set.
size_t FindSmallestShortfall(const NodeSet& set, const FeatureColumns& columns,
                             const Resources& want);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_SET_KERNELS_H_
