// Runs a rebalancing plan. Each step is checked against the current state when it starts, and may
// overtake waiting steps that it does not depend on. A step that does not hold waits for the
// earlier ones to finish, and is then skipped.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PLAN_EXECUTION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PLAN_EXECUTION_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

Result StartPlan(Editor& editor, const stored::LifecycleRequest::Plan& plan);
void AdvancePlan(Editor& editor, uint64_t id);

// Erases the operation's remaining moves before `end`.
void DropMoves(Editor& editor, uint64_t id, uint64_t end);

// Says which work the balancer must leave the cluster to; empty if there is none. `own` is the
// balancer's operation, if it has one.
// A plan that makes room for a recovery does not yield to a blocked maintenance. The records do not
// tell it from others, so they are checked with kAny.
enum class PlanPurpose : uint8_t { kLoad, kAny };
std::string FindReasonToYield(const PlannedState& state, PlanPurpose purpose, uint64_t own = 0);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PLAN_EXECUTION_H_
