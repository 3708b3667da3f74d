// The stops that an operator has agreed to: a rollout's fallback stops only the VMs that its first
// check has listed, or for which it was resumed.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_AGREED_STOPS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_AGREED_STOPS_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// They must fit one request. Further ones count as unlisted.
inline constexpr size_t kMaxAgreedStops = 20'000;

// The caller stores `rollout`. `vms` is sorted.
void AgreeToStops(Editor& editor, absl::Span<const uint64_t> vms, stored::Maintenance& rollout);

// Call it right before the drain's fallback stops the guest. Unless that is agreed, this pauses the
// drain's rollout. `obstacle` is why the guest cannot leave.
std::optional<Blocker> RequireAgreement(Editor& editor, uint64_t drain, const PlacedVmRecord& guest,
                                        const Blocker& obstacle);

// Agrees to the stop for which the rollout has paused, if any.
void AcceptStop(Editor& editor, uint64_t rollout);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_AGREED_STOPS_H_
