// A simulation of hosts with overcommitted memory, of which one dies while other work arrives.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_MEMORY_SIMULATION_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_MEMORY_SIMULATION_H_

#include <cstdint>

namespace blixard::scheduler::lifecycle {

// CHECKs that no host runs out of memory, and that the dead host's VMs come back if its loss was
// called absorbed. Returns the number of those VMs.
uint64_t SimulateMemoryOvercommit(uint64_t seed);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_MEMORY_SIMULATION_H_
