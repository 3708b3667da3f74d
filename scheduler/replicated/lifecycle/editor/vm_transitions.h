// The legal changes of a VM's record. The editor checks each change against them.
//
// The observed state. `=>` is a new order, which raises the generation, and `->` is the node's
// report on the current order.
//
//   STOPPED, FAILED    => STARTING -> RUNNING   a start, or a restart after the backoff
//   STARTING, RUNNING  => STOPPING -> STOPPED   a stop, a preemption or a drain's stop
//   STOPPING           => STARTING              a restart, or a stop that was withdrawn
//   STARTING, RUNNING  => FAILED                the guest has ended, or its node was fenced
//   any                => STOPPED               the same, for a VM that should not run
//   any                => RUNNING, STOPPING     the guest turns out to run, e.g. after a restore
//
// A VM should run unless it is `stopped`, `parked`, `restarting` or `preempted_by` an operation.
// While it is STOPPED or FAILED, its node has the order to stop it, and the report on that order
// sets `down_generation`. Only then is the VM confirmed down.
// An unconfirmed VM (unconfirmed.h) is only observed, which counts as an order not to start it.
//
// A migration (migration.h) has orders of its own. Here `->` keeps the generation.
//
//   none -> QUEUED => PREPARE => TRANSFER => SETTLE_SOURCE => SETTLE_TARGET => none
//
// PREPARE is skipped for a target without an agent, and SETTLE_SOURCE if the source reports that
// the guest has left. Before TRANSFER, a migration can end at once.
//
// The checks concern only what a change changes. A record that an older version or a restore has
// left in another state can therefore be kept, and can move on.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_TRANSITIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_TRANSITIONS_H_

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler::lifecycle {

// Both return the rule that is broken, or an empty string.
absl::string_view CheckTransition(const LifecycleTable& table, const stored::VmRecord& before,
                                  const stored::VmRecord& after);
// For a VM that leaves its node for `target`, or with kNoNode for the pending queue. It must be
// down, have migrated there, or have accepted the risk of a restart without a fence.
absl::string_view CheckDeparture(const LifecycleTable& table, const stored::VmRecord& vm,
                                 NodeId target);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_TRANSITIONS_H_
