// Plans the next move of a VM, together with the VMs that affinity ties to it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/operations/resident_vm.h"
#include "scheduler/replicated/lifecycle/blocker.h"
#include "scheduler/replicated/lifecycle/editor.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {

struct Mover {
  Guest guest{};
  Holding target{};  // a wish before planning, and the destination after it
};

// Why VMs move, and what the request allows.
struct MoveRules {
  PlacementReason reason = PlacementReason::kMigrate;
  NodeId restarts_on = kNoNode;  // a drain's fallback: the running VMs of this node restart
  uint64_t moved_disks = 0;      // the VM whose local disks an operator has moved

  // Whether the guest is stopped for the move.
  bool Restarts(const stored::VmRecord& vm) const {
    return reason == PlacementReason::kDrain && !IsAtRest(vm) &&
           (vm.options().eviction() == stored::EVICTION_RESTART ||
            NodeId{vm.node()} == restarts_on);
  }
};

// Either the VMs that move together, or why they cannot.
struct Unit {
  std::vector<Mover> movers{};
  std::optional<Blocker> blocker{};
  std::optional<Misfit> misfit{};  // if the blocker is that no node fits
  MoveRules rules{};
};

// The planners change nothing.
// Finds or checks the destinations of exactly these VMs, other than the `excluded` rows.
Unit PlanUnit(const Editor& editor, const MoveRules& rules, std::vector<Mover> movers,
              const std::vector<uint64_t>* excluded = nullptr);
// Tries the VM alone, and then with everything tied to it. `target` may be kNoNode.
Unit PlanMove(const Editor& editor, const MoveRules& rules, const Guest& guest, NodeId target,
              const std::vector<uint64_t>* excluded = nullptr);
// Avoids the nodes on which the VM has failed. If no other fits, it takes the one whose failure is
// longest ago, roughly.
Unit PlanAvoidingFailures(const Editor& editor, const MoveRules& rules, const Guest& guest);
// Moves or adds the node to the end of a bounded list.
void RememberFailure(NodeId node, google::protobuf::RepeatedField<uint32_t>& nodes);

// The guest, and then the VMs tied to it. Stops once there are more than `limit`.
std::vector<Mover> FindClosure(const Editor& editor, const Guest& guest, size_t limit);

// Says why the VM cannot be part of a new move.
std::optional<Blocker> CheckMovable(const Guest& guest, const MoveRules& rules);
// The same for a restart on another node, which carries no state along.
std::optional<Blocker> CheckRestartable(const Guest& guest);
Unit NoNodeFits(const Editor& editor, const Guest& guest, const BlockedVm& blocked);

// Makes the running task wait for what could give the guest a node that `unit` did not find.
enum class Preempts : uint8_t { kNo, kYes };
void WaitForNode(const Editor& editor, const Guest& guest, const Unit& unit, Preempts preempts);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_
