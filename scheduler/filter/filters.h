// The table of all kinds of constraints.
#ifndef BLIXARD_SCHEDULER_FILTER_FILTERS_H_
#define BLIXARD_SCHEDULER_FILTER_FILTERS_H_

#include <array>

#include "scheduler/filter/constraint.h"
#include "scheduler/model/demand.h"

namespace blixard::scheduler {

extern const Filter kCordonFilter, kSelectorFilter, kTaintFilter, kReservationFilter, kVcpuFilter,
    kMemoryFilter, kDiskFilter, kExtendedResourceFilter, kNumaFilter, kGpuFilter, kCustomFilter,
    kGroupFilter;

// A rejected node is reported under the first reason that applies.
inline constexpr std::array kFilters = {
    &kCordonFilter, &kSelectorFilter, &kTaintFilter,  &kReservationFilter,
    &kVcpuFilter,   &kMemoryFilter,   &kDiskFilter,   &kExtendedResourceFilter,
    &kNumaFilter,   &kGpuFilter,      &kCustomFilter, &kGroupFilter,
};
static_assert(kFilters.size() + 1 == kMisfits);

// The penalty for missing all preferred labels, or for one PreferNoSchedule taint. It outweighs the
// packing scores.
inline constexpr float kPreferencePenalty = 10;

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_FILTER_FILTERS_H_
