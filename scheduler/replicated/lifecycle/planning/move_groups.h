// Plans the next move of a VM, together with the VMs that affinity ties to it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_MOVE_GROUPS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_MOVE_GROUPS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/operations/resident_vm.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/editor/move_blocker.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {

struct Member {
  PlacedVmRecord guest{};
  Holding target{};  // a wish before planning, and the destination after it
};

// Either the VMs that move together, or why they cannot.
struct MoveGroup {
  std::vector<Member> members{};
  std::optional<Blocker> blocker{};
  std::optional<Misfit> misfit{};  // if the blocker is that no node fits
  MoveRules rules{};
};

// The planners change nothing.
// Finds or checks the destinations of exactly these VMs, other than the `excluded` rows.
MoveGroup PlanMoveGroup(const Editor& editor, const MoveRules& rules, std::vector<Member> members,
                        const std::vector<uint64_t>* excluded = nullptr);
// Tries the VM alone, and then with everything tied to it. `target` may be kNoNode.
MoveGroup PlanMove(const Editor& editor, const MoveRules& rules, const PlacedVmRecord& guest,
                   NodeId target, const std::vector<uint64_t>* excluded = nullptr);
// Avoids the nodes on which the VM has failed. If no other fits, it takes the one whose failure is
// longest ago, roughly.
MoveGroup PlanAvoidingFailures(const Editor& editor, const MoveRules& rules,
                               const PlacedVmRecord& guest);
// Whether the target of any member is a last resort (host_fit.h).
bool UsesLastResort(const Editor& editor, const MoveGroup& move_group);
// Moves or adds the node to the end of a bounded list.
void RememberFailure(NodeId node, google::protobuf::RepeatedField<uint32_t>& nodes);

// The guest, and then the VMs tied to it. Stops once there are more than `limit`.
std::vector<Member> FindClosure(const Editor& editor, const PlacedVmRecord& guest, size_t limit);

// Says why some other node might run the guest too.
std::optional<Blocker> CheckOnlyCopy(const Editor& editor, const PlacedVmRecord& guest);
// Says why the guest must not be stopped: it could not be started again where it is.
std::optional<Blocker> CheckStoppable(const Editor& editor, const PlacedVmRecord& guest);
MoveGroup NoNodeFits(const Editor& editor, const PlacedVmRecord& guest, const BlockedVm& blocked);

// Makes the running task wait for what could give the guest a node that `move_group` did not find.
enum class Preempts : uint8_t { kNo, kYes };
void WaitForNode(const Editor& editor, const PlacedVmRecord& guest, const MoveGroup& move_group,
                 Preempts preempts);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_MOVE_GROUPS_H_
