// Plans the migrations that make room for VMs whose recovery fits no node.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_RECOVERY_ROOM_H_
#define BLIXARD_SCHEDULER_OPERATIONS_RECOVERY_ROOM_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

struct MoveForRoom {
  Move move{};
  uint64_t lost_vm = 0;  // for which it makes room
};

// The lost VMs are the movable ones of `vms` whose claim has the reason kRecovery. Each that is not
// stopped gets an ejection chain, the most urgent first. A VM with required affinity gets room
// beside the members that are not lost, which stay in place, or that got room before it.
//
// The result has only the moves of the other VMs, which follow the rules of a repair in
// PlanRebalance. Works on a copy of the ledger, and returns no moves if it is cancelled or a
// plug-in fails.
std::vector<MoveForRoom> PlanRoomForRecovery(const Engine& engine, std::vector<ResidentVm> vms,
                                             size_t max_moves,
                                             absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_RECOVERY_ROOM_H_
