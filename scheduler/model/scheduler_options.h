// The settings of a scheduler.
#ifndef BLIXARD_SCHEDULER_MODEL_SCHEDULER_OPTIONS_H_
#define BLIXARD_SCHEDULER_MODEL_SCHEDULER_OPTIONS_H_

#include <cstddef>
#include <cstdint>

namespace blixard::scheduler {

struct SchedulerOptions {
  uint64_t seed = 1;  // of the "random" policy
  // The budget of the index and the caches. The index takes about 400 bytes per node regardless.
  // The caches get the rest, and at least a quarter.
  size_t cache_bytes = size_t{64} << 20;
  // The search effort of one batch or count, in units of about one node scored.
  uint64_t work_per_request = 20'000'000;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_SCHEDULER_OPTIONS_H_
