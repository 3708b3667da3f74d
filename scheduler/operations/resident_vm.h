// The input and output that all operation planners share.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_
#define BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/types/span.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/load.h"
#include "scheduler/model/types.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/placed_vm.h"

namespace blixard::scheduler {

// What a drain may do with a running VM.
enum class EvictionStrategy : uint8_t {
  kMigrate = 0,  // live
  kRestart = 1,  // stop it, and start it on another node
  kStop = 2,     // stop it, and leave it on its node until the maintenance ends
};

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
  // These two and `claim.cpu_features` concern only a running guest.
  EvictionStrategy eviction = EvictionStrategy::kMigrate;
  bool can_migrate_live = true;
  bool can_stop = true;               // false: not even a drain's fallback may stop it
  const LoadHistory* load = nullptr;  // not owned; null: it has no samples
  bool is_resting = false;            // it has moved too recently to move for its load

  // Whether it may be moved without a request that allows stopping it.
  bool can_move_unnoticed() const {
    return is_movable &&
           (is_stopped || (can_migrate_live && eviction == EvictionStrategy::kMigrate));
  }
};

// A plan is a sequence of steps, and each step may rely on all earlier ones having finished.
struct Move {
  uint64_t vm = 0;
  Holding from{};
  Holding to{};
  bool with_previous = false;  // in the same step as the previous move
  // Not compared. Scheduler's plans set it, and its methods need the VM's PlacedVm::generation.
  uint64_t generation = 0;
  PlacementReason reason = PlacementReason::kMigrate;
  bool restarts = false;  // stop the guest first, and start it at the target
  PlacedVm handle{};      // of `vm`, in Scheduler's plans; not compared

  friend bool operator==(const Move& a, const Move& b) {
    return a.vm == b.vm && a.from == b.from && a.to == b.to && a.with_previous == b.with_previous &&
           a.restarts == b.restarts;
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
  // Why its target rejects it, or the most common reason among the nodes. kNone: the VM itself
  // cannot move, e.g. because it is pinned.
  Misfit misfit = Misfit::kNone;
  std::string message{};  // says more than `misfit` if there is more to say
  PlacedVm handle{};      // of `vm`, in Scheduler's plans; not compared

  friend bool operator==(const BlockedVm& a, const BlockedVm& b) {
    return a.vm == b.vm && a.misfit == b.misfit && a.message == b.message;
  }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_RESIDENT_VM_H_
