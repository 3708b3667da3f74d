// The seeds that the operations simulator runs.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SEED_RANGE_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SEED_RANGE_H_

#include <cstdint>

#include "glog/logging.h"

namespace blixard::scheduler::lifecycle {

struct SeedRange {
  static constexpr uint64_t kDefaultCount = 300;

  // From BLIXARD_FIRST_SEED and BLIXARD_SEEDS. CHECKs that they are numbers, and select a seed.
  static SeedRange FromEnvironment();

  uint64_t end() const { return first + count; }

  uint64_t first = 1;
  uint64_t count = kDefaultCount;
};

// Prints the seed, since a failed CHECK ends the process. SIGALRM ends it too if the seed takes
// five minutes, so that a livelock cannot stall a long search unnoticed.
class SeedScope {
 public:
  explicit SeedScope(uint64_t seed);
  ~SeedScope();
  SeedScope(const SeedScope&) = delete;
  SeedScope& operator=(const SeedScope&) = delete;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SEED_RANGE_H_
