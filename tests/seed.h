// The seed of randomized tests.
#ifndef BLIXARD_TESTS_SEED_H_
#define BLIXARD_TESTS_SEED_H_

#include <cstdint>

namespace blixard {

// Returns $BLIXARD_TEST_SEED, which `tools/test --seed` sets, or 1 if it is unset or empty.
// CHECK-fails if it is not a number below 2^32.
uint32_t TestSeed();

}  // namespace blixard

#endif  // BLIXARD_TESTS_SEED_H_
