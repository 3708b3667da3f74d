// The state machine of one VM, as pure functions of its record.
//
// Safety rests on one rule: a VM gets a new node only after its old node has reported, for the
// current generation, that the guest is not running, or has been fenced. Each new order raises the
// generation, and a node never goes back to an older one. So the report stays true.
// vm_transitions.h lists and checks the transitions.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_STATES_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_STATES_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler::lifecycle {

// What a node must do with a guest, and what it then reports with the assignment's generation.
// Reporting starting, stopping or migrating only updates the message, except for kReceive.
enum class Action : uint8_t {
  // Start the guest unless it runs, at most once per generation. Report running, or failed if it
  // does not start or later ends.
  kRun = 1,
  kStop,    // Report stopped once the guest does not run.
  kDelete,  // Stop and remove the guest, then report stopped.
  // Start and stop nothing, and cancel an outgoing transfer. Once no transfer is in progress,
  // report running or stopped.
  kObserve,
  // Report migrating when ready to accept the guest, or failed to refuse it. Never start it.
  kReceive,
  // Migrate the guest to the peer. Report stopped once it has left, or failed.
  kSend,
};

// The VM's record, or the one that it implicitly has.
stored::VmRecord RecordOf(const LifecycleTable& table, const VmKey& key, const VmPlacement& vm);

using scheduler::GenerationOf;
using scheduler::IsAtRest;

inline bool IsRecordedToRun(const stored::VmRecord& vm) {
  return !vm.stopped() && vm.preempted_by() == 0 && !vm.restarting() && !vm.parked();
}
inline bool ShouldRun(const stored::VmRecord& vm) {
  return IsRecordedToRun(vm) && !IsUnconfirmed(vm);
}

// Outside a migration. A failed VM has the order to stop until its backoff has passed.
inline bool IsOrderedToRun(const stored::VmRecord& vm) {
  return ShouldRun(vm) && vm.observed() != stored::VM_FAILED;
}
// Whether the VM's node has reported the guest, and not yet that it is down.
inline bool ExpectsGuest(const stored::VmRecord& vm) {
  return vm.has_status() && !vm.unblocked() && !IsMigrating(vm) &&
         (vm.observed() == stored::VM_RUNNING || vm.observed() == stored::VM_STOPPING);
}
// Whether the VM's node has confirmed that the guest is not running and will not start it.
bool IsConfirmedDown(const LifecycleTable& table, const stored::VmRecord& vm);
// The same, or the node is fenced. Such a VM can change nodes without a migration.
bool IsDown(const LifecycleTable& table, const stored::VmRecord& vm);

// A node that runs the VM without an assignment, e.g. after a restore; otherwise kNoNode.
NodeId FindStrayCopy(const LifecycleTable& table, uint64_t id);

// The order for the VM's own node or for the target of its migration.
Action ActionFor(const LifecycleTable& table, uint64_t id, const stored::VmRecord& vm, NodeId node);

// Issues a new order that takes the guest from its present state to the desired one.
enum class PowerState : uint8_t { kRunning, kDown, kUnknown };
void Reassign(PowerState guest, stored::VmRecord& vm);

// Makes the VM stopped if its restart policy says so. For a guest that has ended without an order.
using Exit = stored::LifecycleRequest::Report::Guest::Exit;
inline constexpr Exit kUnknownExit = stored::LifecycleRequest::Report::Guest::EXIT_UNSPECIFIED;
void ApplyRestartPolicy(Exit exit, stored::VmRecord& vm);
// The same; a VM that should still run is marked as failed, and restarts with exponential backoff.
void MarkFailed(const LifecycleTable& table, uint64_t now, Exit exit, stored::VmRecord& vm);
uint64_t BackoffSeconds(const LifecycleTable& table, uint32_t failures);

// Applies a report of the VM's node for the current generation, outside a migration.
void ApplyReport(const LifecycleTable& table, uint64_t now, stored::VmState reported, Exit exit,
                 stored::VmRecord& vm);

// Say why a VM may not start, or not on another node, and what to do. Empty if it may.
std::string ExplainBlock(const stored::VmRecord& vm);
std::string ExplainTie(const stored::VmRecord& vm);

void SetMessage(absl::string_view message, stored::VmRecord& vm);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_STATES_H_
