// The gate of a hold. Every VM and node with an agent begins unconfirmed, and the cluster
// starts, stops, moves and fences nothing that is. Agents only observe such a VM, so its `observed`
// state follows their reports. A report that matches the record confirms it; anything else waits
// for an operator. Nothing here infers what has happened since the backup.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_UNCONFIRMED_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_UNCONFIRMED_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler::lifecycle {

// Where the hosts have found the guest of an unconfirmed VM.
struct Finding {
  enum Kind : uint8_t {
    kUnreported,
    kRunning,  // only on its node
    kStopped,  // likewise
    kRunningElsewhere,
    kStoppedElsewhere,
    kSeveralCopies,
    kMissing,
    kFenced,     // its node is, and no other has it
    kUnmanaged,  // no agent looks for it
  };
  Kind kind = kUnreported;
  NodeId node = kNoNode;
};
Finding FindGuest(const LifecycleTable& table, uint64_t id);

// Takes a report of the VM's own node.
void NoteFinding(const stored::LifecycleRequest::Report::Guest& reported, stored::VmRecord& vm);
bool IsFoundRunning(const LifecycleTable& table, const stored::VmRecord& vm);
bool MatchesRecord(const Finding& found, const stored::VmRecord& vm);

// Opens the gate, so that the VM's node gets the order for its desired state.
void ConfirmRecord(const LifecycleTable& table, stored::VmRecord& vm);

// Whether the host may run a guest that the records do not vouch for. Only an operator fences it.
bool IsNodeUnconfirmed(const LifecycleTable& table, NodeId node);
// Whether a pending request comes from the backup, and no operator has released it. No host can
// confirm that it is still wanted.
bool IsRequestHeld(const LifecycleTable& table, uint64_t id);

// What is recorded, what was found, and the commands that settle it.
std::string ExplainUnconfirmed(const LifecycleTable& table, const Fleet& fleet, uint64_t id);
inline constexpr char kUnconfirmedBlocker[] =
    "it is unconfirmed since the restore; see blixardctl cluster problems";

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_UNCONFIRMED_H_
