// The results of planning to empty nodes, for maintenance or after their loss.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_EVACUATION_PLAN_H_
#define BLIXARD_SCHEDULER_OPERATIONS_EVACUATION_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/placed_vm.h"

namespace blixard::scheduler {

struct DrainPlan {
  std::vector<Move> moves{};
  std::vector<BlockedVm> blocked{};  // one per VM or set of tied VMs that must stay
  std::vector<uint64_t> stops{};  // VMs that stay, and must be stopped until the maintenance ends
  std::vector<PlacedVm> stop_handles{};  // of `stops`, in Scheduler's plans
};

struct RecoveryPlan {
  std::vector<Move> moves{};           // with `restarts`, unless the VM is stopped
  std::vector<BlockedVm> left_over{};  // by ID
  std::vector<Move> interrupted{};     // in flight to the lost nodes, or live from them
};

struct DomainLoss {
  std::string domain{};  // the node's name or the label's value
  uint32_t nodes = 0;
  uint32_t vms = 0;
  std::vector<BlockedVm> left_over{};  // by ID

  bool is_absorbed() const { return left_over.empty(); }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_EVACUATION_PLAN_H_
