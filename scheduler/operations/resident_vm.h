// The input and output that all operation planners share.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_
#define BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/types/span.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/types.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// A VM that is booked in the ledger. The ledger may also hold bookings of no listed VM, such as
// migration targets and reservations. Planners leave those in place.
struct ResidentVm {
  uint64_t id = 0;  // unique; chosen by the caller
  Claim claim{};
  Holding holding{};
  int32_t priority = 0;
  bool is_movable = true;
  NodeId previous_node = kNoNode;  // the source of its last move; no rebalancing goal sends it back
  bool is_stopped = false;         // after a failure, it is placed after all running VMs
};

// A plan is a sequence of steps, and each step may rely on all earlier ones having finished.
struct Move {
  uint64_t vm = 0;
  Holding from{};
  Holding to{};
  bool with_previous = false;  // in the same step as the previous move
  // Set by Scheduler, and not compared. A generation of 0 stands for whichever VM is in the slot.
  uint64_t generation = 0;
  PlacementReason reason = PlacementReason::kMigrate;

  friend bool operator==(const Move& a, const Move& b) {
    return a.vm == b.vm && a.from == b.from && a.to == b.to && a.with_previous == b.with_previous;
  }
};

// The moves of the first step of `plan`.
inline absl::Span<const Move> FirstStep(absl::Span<const Move> plan) {
  size_t size = 1;
  while (size < plan.size() && plan[size].with_previous) ++size;
  return plan.subspan(0, size);
}

// A VM that has nowhere to go.
struct BlockedVm {
  uint64_t vm = 0;
  // Why its target rejects it, or the most common reason among the nodes. kNone: the VM is pinned.
  Misfit misfit = Misfit::kNone;
  std::string message{};  // says more than `misfit` if a named filter is involved

  friend bool operator==(const BlockedVm&, const BlockedVm&) = default;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_
