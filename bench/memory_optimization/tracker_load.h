// The loads on which the cost of the allocation tracker is measured.
#ifndef BLIXARD_BENCH_MEMORY_OPTIMIZATION_TRACKER_LOAD_H_
#define BLIXARD_BENCH_MEMORY_OPTIMIZATION_TRACKER_LOAD_H_

#include <cstddef>
#include <cstdint>

namespace blixard::bench {

inline constexpr int kTrackerLoadAllocations = 30;

// An ordinary program: writes a CSV of `vms` VMs, parses it, groups the VMs by node and formats a
// report, with the standard library's streams and containers. Returns the report's size.
size_t RunInventoryLoad(int vms);

// A request that does little but allocate: 30 blocks of 16 to 400 bytes from five functions, each
// written and read, and freed at once, in the order of their age, or at the end.
// What it returns depends on every block, so that nothing is optimised away.
uint64_t RunTrackerLoad(uint64_t seed);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_MEMORY_OPTIMIZATION_TRACKER_LOAD_H_
