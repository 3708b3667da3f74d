// The hard constraint that keeps a VM off a node whose overcommitted memory it could exhaust.
//
// It also holds for a recovery without another target: a VM that stays down does less harm than one
// that gets healthy guests killed. It is only an estimate, so no VM is stopped or evicted for it.
#ifndef BLIXARD_SCHEDULER_SEARCH_MEMORY_LIMIT_H_
#define BLIXARD_SCHEDULER_SEARCH_MEMORY_LIMIT_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// Refusals count it as Misfit::kFilter, with this name.
inline constexpr absl::string_view kMemoryLimitName = "measured memory use";

// Whether the limit can reject any node.
bool HasMemoryLimit(const Engine& engine);
// The MiB that the row's present VMs were last seen to use, plus its other bookings. 0 if the row
// has no limit, or the engine cannot list its VMs.
int64_t ComputeMemoryInUse(const Engine& engine, size_t row);
bool ExceedsMemoryLimit(const Engine& engine, const Claim& claim, size_t row);
// The MiB that a moving VM may use on the row, or nullopt if only the bookings limit that. Negative
// if the row is past its limit.
std::optional<int64_t> FindSpareMemory(const Engine& engine, size_t row);
void AddMemoryLimit(const Engine& engine, Constraints& constraints);
// Whether it may reject a node only until that has reported; see Claim::needs_samples.
bool AwaitsMemorySamples(const Engine& engine);

// Lifts the limit until `trial` is rolled back. Returns whether there was one.
bool LiftMemoryLimit(Engine& engine, Transaction& trial);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_MEMORY_LIMIT_H_
