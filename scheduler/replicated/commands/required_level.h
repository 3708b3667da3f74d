// The lowest feature level at which every replica can apply the result of a request. The leader
// answers kInvalid below it, so that the log holds nothing that an older replica would reject.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REQUIRED_LEVEL_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REQUIRED_LEVEL_H_

#include <cstdint>

#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/spec_cache.h"

namespace blixard::scheduler {

// Ignores malformed parts, which the request's command rejects. With a reused cache and reader, a
// batch does not allocate in steady state.
uint32_t RequiredLevel(const Request& request, SpecCache& specs, VmBatchReader& batch);
uint32_t RequiredLevel(const Request& request);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_REQUIRED_LEVEL_H_
