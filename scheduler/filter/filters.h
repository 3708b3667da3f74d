// The table of all kinds of constraints.
#ifndef BLIXARD_SCHEDULER_FILTER_FILTERS_H_
#define BLIXARD_SCHEDULER_FILTER_FILTERS_H_

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "scheduler/filter/constraint.h"
#include "scheduler/model/demand.h"

namespace blixard::scheduler {

extern const Filter kCordonFilter, kSelectorFilter, kTaintFilter, kReservationFilter, kVcpuFilter,
    kMemoryFilter, kDiskFilter, kExtendedResourceFilter, kNumaFilter, kGpuFilter, kCustomFilter,
    kGroupFilter, kPoolReachFilter, kPoolCapacityFilter, kCellResourceFilter, kGpuLocalityFilter,
    kCpuFilter, kFailoverReserveFilter;

// A rejected node is reported under the first reason that applies.
inline constexpr std::array kFilters = {
    &kCordonFilter,
    &kSelectorFilter,
    &kTaintFilter,
    &kReservationFilter,
    &kPoolReachFilter,
    &kCpuFilter,
    &kPoolCapacityFilter,
    &kVcpuFilter,
    &kMemoryFilter,
    &kDiskFilter,
    &kExtendedResourceFilter,
    &kNumaFilter,
    &kGpuFilter,
    &kCellResourceFilter,
    &kGpuLocalityFilter,
    &kCustomFilter,
    &kGroupFilter,
    &kFailoverReserveFilter,
};
static_assert(kFilters.size() + 1 == kMisfits);

// Adds those of Claim::exclusions that have this reason.
void AddExclusions(Constraints& constraints, Misfit reason);

// The dimension in which the VM would use the failover reserve, if any.
std::optional<size_t> FindExceededReserve(const FilterContext& context);

// The filter's message, with the name of the plug-in, pool or CPU feature if that is not empty.
inline std::string DescribeReason(Misfit reason, absl::string_view name) {
  const auto* const filter = std::ranges::find(kFilters, reason, &Filter::reason);
  if (filter == kFilters.end()) return "fits";
  return name.empty() || (*filter)->describe == nullptr ? std::string((*filter)->message)
                                                        : (*filter)->describe(name);
}

// The penalty for missing all preferred labels, or for one PreferNoSchedule taint. It outweighs the
// packing scores.
inline constexpr float kPreferencePenalty = 10;

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_FILTER_FILTERS_H_
