// Empties a node for maintenance. Each move is planned against the current state, so there is no
// stale plan, and a new leader simply continues. evacuation.h describes the three tasks.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DRAIN_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DRAIN_H_

#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// The node must be cordoned. If it is being drained, that operation gets the new fallback.
// `rollout` is as in stored::Operation.
uint64_t StartDrain(Editor& editor, NodeId node, stored::Eviction fallback, uint64_t rollout = 0);

void AdvanceDrain(Editor& editor, uint64_t id);
std::optional<Blocker> DrainVm(Editor& editor, uint64_t id, const PlacedVmRecord& guest);
void SumUpDrain(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DRAIN_H_
