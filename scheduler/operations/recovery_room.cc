#include "scheduler/operations/recovery_room.h"

#include <algorithm>
#include <functional>

#include "scheduler/operations/amounts.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/operations/ties.h"

namespace blixard::scheduler {

std::vector<MoveForRoom> PlanRoomForRecovery(const Engine& engine, std::vector<ResidentVm> vms,
                                             size_t max_moves,
                                             absl::FunctionRef<bool()> is_cancelled) {
  const Ties ties(engine.ledger.groups(), vms);
  std::vector<uint32_t> lost;
  for (uint32_t i = 0; i < vms.size(); ++i) {
    vms[i].previous_node = kNoNode;
    if (vms[i].claim.reason != PlacementReason::kRecovery) continue;
    // A step of tied VMs would be invalid without its lost member.
    vms[i].is_movable &= ties.closure(i).size() == 1;
    if (vms[i].is_movable) lost.push_back(i);
  }
  std::ranges::stable_sort(lost, std::greater(), [&](uint32_t i) {
    return UrgencyOf(vms[i].priority, vms[i].claim.demand);
  });
  Draft draft(engine, vms, is_cancelled);
  draft.SetWorkLimit(RebalanceOptions{}.max_work);
  ChainSearch chains(draft, {.sparse = 0});
  std::vector<MoveForRoom> moves;
  for (const uint32_t vm : lost) {
    if (moves.size() >= max_moves || draft.MustStop()) break;
    const size_t start = draft.moves().size();
    draft.SetRepairing(vm);
    chains.ForgetEstimates();
    chains.MoveAll({vm}, max_moves - moves.size() + 1);
    // The last move is the lost VM's own, which is left to its recovery.
    for (size_t i = start; i + 1 < draft.moves().size(); ++i) {
      const auto& [moved, to, with_previous] = draft.moves()[i];
      moves.push_back({.move = {.vm = vms[moved].id,
                                .from = vms[moved].holding,
                                .to = to,
                                .with_previous = with_previous},
                       .lost_vm = vms[vm].id});
    }
  }
  if (draft.was_cancelled() || !draft.plugin_status().ok()) moves.clear();
  return moves;
}

}  // namespace blixard::scheduler
