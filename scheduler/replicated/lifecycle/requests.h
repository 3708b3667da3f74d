// Runs a RequestOp::kLifecycle.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_REQUESTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_REQUESTS_H_

#include "raft/core/types.h"
#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Leases that were measured in another term than `term` are ignored.
Result RunRequest(Editor& editor, raft::Term term);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_REQUESTS_H_
