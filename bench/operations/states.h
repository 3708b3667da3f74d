// The cluster states that rebalancing is measured on, built from the traces without the scheduler's
// policies. See scheduler/operations/README.md.
#ifndef BLIXARD_BENCH_OPERATIONS_STATES_H_
#define BLIXARD_BENCH_OPERATIONS_STATES_H_

#include <cstdint>

#include "tests/scheduler/operations/test_cluster.h"

namespace blixard::bench {

enum class State : uint8_t {
  kAzureFirstFit,
  kAzureWorstFit,
  kHuawei,
  kAzureWorstFitTimes14,
  kAzureWorstFitTimes68
};

// CHECKs that the state is the one that the published bounds were computed for.
void BuildState(State state, scheduler::TestCluster& cluster);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_OPERATIONS_STATES_H_
