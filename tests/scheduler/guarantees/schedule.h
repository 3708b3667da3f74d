// Runs one random schedule of work and faults on a random cluster, with all checks.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_SCHEDULE_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_SCHEDULE_H_

#include <cstdint>

#include "glog/logging.h"
#include "tests/scheduler/guarantees/history.h"

namespace blixard::scheduler::lifecycle::guarantees {

enum class Variant : uint8_t {
  kAnyCluster,
  // Three to five hosts with the settings that blixard-setup writes, and many VMs with required
  // affinity.
  kAffinityGroups,
};

// The seed and the variant determine the whole history. A broken invariant, or a VM that runs
// twice, is a failed CHECK instead of a violation.
History RunSchedule(uint64_t seed, Variant variant = Variant::kAnyCluster,
                    bool prints_events = false);

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_SCHEDULE_H_
