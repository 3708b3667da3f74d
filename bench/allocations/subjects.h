// Three pieces of work, each done in two ways on the same requests. The naive way is careful C++
// without pools: it moves instead of copying and sizes each buffer exactly, but allocates an object
// or buffer for each use. The pooled way is this project's code, after a warm-up.
#ifndef BLIXARD_BENCH_ALLOCATIONS_SUBJECTS_H_
#define BLIXARD_BENCH_ALLOCATIONS_SUBJECTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::bench {

inline constexpr size_t kProposals = 1'000;
inline constexpr size_t kVms = 100;
inline constexpr size_t kNodes = 50;
inline constexpr size_t kBatchEntries = 100;
inline constexpr scheduler::Resources kVmSize = {
    .vcpu_milli = 1'000, .memory_mib = 1'024, .disk_gib = 1};
inline constexpr scheduler::Resources kNodeCapacity = {
    .vcpu_milli = 4'000, .memory_mib = 8'192, .disk_gib = 100};

// Longer than what std::string keeps inside itself, as real names are.
std::string VmName(size_t i);
std::string NodeName(size_t i);
std::vector<std::string> VmNames();  // of kVms VMs

// The request with sequence number `i` + 1. It points to `name`.
scheduler::Request CreateVmRequest(size_t i, absl::string_view name);

// Allocations of the calling thread while the work was done once. Objects are made, used and given
// back; the containers that hold them for the measurement have room beforehand.
uint64_t CountNaiveProposals();
uint64_t CountPooledProposals();
uint64_t CountNaiveScheduling();
uint64_t CountPooledScheduling();
uint64_t CountNaiveSerialization();
uint64_t CountPooledSerialization();

// What the tables of a replica take when kVms VMs come for the first time: the stored state itself.
uint64_t CountStoredState();

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_ALLOCATIONS_SUBJECTS_H_
