#include "scheduler/operations/recovery_room.h"

#include <algorithm>
#include <functional>

#include "scheduler/operations/amounts.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"

namespace blixard::scheduler {
namespace {

// The part of a booking that ties other VMs to its node. Releasing it drops no tenant and no
// implicit group, so it can be booked again.
Claim TyingPartOf(const GroupTable& groups, const Claim& claim) {
  Claim part = WithoutQuota(claim);
  part.group_count = 0;
  for (const auto group : FindTyingGroups(groups, claim)) part.groups[part.group_count++] = group;
  return part;
}

}  // namespace

std::vector<MoveForRoom> PlanRoomForRecovery(const Engine& engine, std::vector<ResidentVm> vms,
                                             size_t max_moves,
                                             absl::FunctionRef<bool()> is_cancelled) {
  const Ties ties(engine.ledger.groups(), vms);
  std::vector<uint32_t> lost;
  for (uint32_t i = 0; i < vms.size(); ++i) {
    vms[i].previous_node = kNoNode;
    if (vms[i].claim.reason == PlacementReason::kRecovery && vms[i].is_movable) lost.push_back(i);
  }
  // A step of tied VMs would be invalid without its lost member. So the others stay in place, and a
  // lost VM can move only in its turn.
  for (const uint32_t vm : lost) {
    if (!vms[vm].is_movable) continue;
    for (const uint32_t tied : ties.closure(vm)) vms[tied].is_movable = false;
  }
  std::ranges::stable_sort(lost, std::greater(), [&](uint32_t i) {
    return UrgencyOf(vms[i].priority, vms[i].claim.demand);
  });
  Draft draft(engine, vms, is_cancelled);
  draft.SetWorkLimit(RebalanceOptions{}.max_work);
  // As in a recovery, the lost VMs that are waiting do not tie their groups to the failed node.
  Ledger& ledger = draft.engine().ledger;
  const auto tying_part = [&](uint32_t vm) { return TyingPartOf(ledger.groups(), vms[vm].claim); };
  for (const uint32_t vm : lost) ledger.Leave(tying_part(vm), vms[vm].holding);
  ChainSearch chains(draft, {.sparse = 0});
  std::vector<MoveForRoom> moves;
  for (const uint32_t vm : lost) {
    if (moves.size() >= max_moves || draft.MustStop()) break;
    if (vms[vm].is_stopped) continue;
    const size_t start = draft.moves().size();
    ledger.Restore(tying_part(vm), vms[vm].holding);
    vms[vm].is_movable = true;
    draft.SetRepairing(vm);
    chains.ForgetEstimates();
    // If few nodes suit the VM, the first search may only learn what their VMs cost to move.
    const size_t limit = max_moves - moves.size() + 1;
    if (!chains.MoveAll({vm}, limit) && !chains.MoveByChain(vm, limit)) {
      ledger.Leave(tying_part(vm), vms[vm].holding);
      vms[vm].is_movable = false;
    }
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
