// Random histories of a few hosts whose storage the cluster knows only in part. The simulation
// keeps its own record of where each disk is, and compares the cluster's actions and listings with
// it.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISK_SIMULATION_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISK_SIMULATION_H_

#include <cstdint>

namespace blixard::scheduler::lifecycle {

// Failures are GoogleTest's. Returns the number of disks that were destroyed.
uint64_t SimulateDisks(uint64_t seed);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISK_SIMULATION_H_
