// How a state snapshot begins and what its rows take; positional_snapshot.h says what stands in it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEGACY_STATE_FORMAT_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEGACY_STATE_FORMAT_H_

#include <cstddef>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/resources_codec.h"

namespace blixard::scheduler::state_format {

inline constexpr size_t kPlainStateHeaderBytes = 12 * 8;  // behind the start
inline constexpr size_t kTimedStateHeaderBytes = 14 * 8;
inline constexpr size_t kNodeBytes = 4 + 8 + kResourcesBytes + 1;  // without the name
inline constexpr size_t kVmBytes = 4 + 8 + 4 + kResourcesBytes + 1;
inline constexpr size_t kRequestBytes = 8 + 8 + kOutcomeBytes;
inline constexpr size_t kDigestBytes = 16;
inline constexpr size_t kCheckpointBytes = 8 + kDigestBytes;

}  // namespace blixard::scheduler::state_format

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEGACY_STATE_FORMAT_H_
