// The seeds of randomized tests.
#ifndef BLIXARD_TESTS_SEED_H_
#define BLIXARD_TESTS_SEED_H_

#include <cstdint>

namespace blixard {

// Returns $BLIXARD_TEST_SEED, which `tools/test --seed` sets, or 1 if it is unset or empty.
// CHECK-fails if it is not a number below 2^32.
uint32_t TestSeed();

// The number of seeds for a long search: `full`, or a twentieth if $BLIXARD_SEARCHES is "short", as
// under `tools/test`. Tag the test "searches", so that tools/qualify runs it in full.
uint64_t SeedCount(uint64_t full);

}  // namespace blixard

#endif  // BLIXARD_TESTS_SEED_H_
