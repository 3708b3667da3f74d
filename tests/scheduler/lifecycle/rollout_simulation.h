// A simulation of a rolling maintenance in a nearly full cluster, of which one host is dead.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_SIMULATION_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_SIMULATION_H_

#include <cstdint>

namespace blixard::scheduler::lifecycle {

// CHECKs that the rollout does not keep starting drains, and that the dead host's VMs come back if
// they would without it. Returns the number of drains.
uint64_t SimulateRolloutWithDeadHost(uint64_t seed);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_SIMULATION_H_
