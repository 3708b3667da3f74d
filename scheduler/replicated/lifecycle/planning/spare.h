// The one answer to "what can the cluster spare now?", for fences, hand-overs, fallback stops and
// admission. Each rule has a file spare_*.cc. Every wait names its reason and its way out.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_H_

#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Room (spare_room.cc). It is held for work that is certain to come: the VMs of failed nodes, and
// those of the drains in progress and of a rollout's next one. RequestBuilder keeps work of a lower
// rank out of it.

// False proves that nothing is held. O(1).
bool MayHoldRoom(const LifecycleTable& table);

// Call it before work of that tier builds placement requests, and not within a trial. O(1) and
// without allocation while the forecast is current, or nothing is held.
void UpdateHeldRoom(const Editor& editor, Tier tier);

// For a trial that has booked held room: whether the VMs that it is held for all fit elsewhere.
bool CanDisplaceHolds(const Editor& editor);

// For a VM that fits only held room, e.g. `capacity that is held for the VMs of node "a" ...`. The
// running task then waits for the holds to change. Such a shortage passes, so no fallback applies.
Blocker AwaitHeldRoom(const Editor& editor, Tier tier);
// The same, as the wait of a placed VM.
Blocker AwaitHeldRoom(const Editor& editor, Tier tier, const stored::VmRecord& vm);
// The exception: all room that is held against the tier is for drains that need an operator.
bool IsHeldForBlockedDrains(const Editor& editor, Tier tier);

// The node of a deleted VM that still claims the pool, if possible a healthy one, or kNoNode.
NodeId FindDeletedClaim(const Editor& editor, absl::string_view pool);

// Says why a rollout must leave the node in service, or return it: a VM of a failed node fits only
// there, or there is a mass failure. The running task then waits for the answer to change. Not
// within a trial.
std::optional<Blocker> CheckRoomToTakeDown(const Editor& editor, NodeId node);

// Stops (spare_stops.cc). For a running VM of that drain which fits no other node: names a cause of
// the shortage that passes, and so rules out a fallback. The running task then waits for it.
std::optional<Blocker> FindPassingShortage(const Editor& editor, uint64_t drain,
                                           const PlacedVmRecord& guest);

// Makes the node uncordoned and available until `trial` is rolled back.
void AssumeInService(const Editor& editor, Transaction& trial, NodeId node);

// The quorum is in spare_quorum.h.

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_H_
