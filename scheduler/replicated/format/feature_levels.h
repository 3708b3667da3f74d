// The feature levels of the placement service. ARCHITECTURE.md lists what each one adds.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_FEATURE_LEVELS_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_FEATURE_LEVELS_H_

#include <cstdint>

namespace blixard::scheduler {

inline constexpr uint32_t kLifecycleLevel = 4;
// Records that a leader of kLifecycleLevel would misread; lifecycle.proto marks them.
inline constexpr uint32_t kAutomationLevel = 5;
// The same for a leader of kAutomationLevel.
inline constexpr uint32_t kSafetyLevel = 6;
// The same for a leader of kSafetyLevel, which would act on unconfirmed VMs and nodes.
inline constexpr uint32_t kConfirmationLevel = 7;
// Records that a leader of kConfirmationLevel would neither maintain nor follow.
inline constexpr uint32_t kStorageLevel = 8;
inline constexpr uint32_t kNewestLevel = kStorageLevel;

// Whether entries hold complete decisions, and the state may hold the records of operations. No
// release stops at level 2 or 3, so those behave like 4. Their numbers remain only in the errors
// and the documentation of requests (commands/required_level.h).
constexpr bool HasRecords(uint32_t level) { return level >= 2; }

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_FEATURE_LEVELS_H_
