#include "scheduler/operations/drain.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/ties.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

// Tries the members of the closure that must leave, and then all of them. `to_move` says how each
// one would.
Relocation MoveSomeOrAll(Engine& engine, absl::Span<const uint32_t> closure, const auto& must_leave,
                         const auto& to_move) {
  std::vector<VmToMove> unit;
  for (const uint32_t i : closure) {
    if (must_leave(i)) unit.push_back(to_move(i));
  }
  Relocation some = PlanRelocation(engine, unit);
  if (some.ok() || unit.size() == closure.size()) return some;
  for (const uint32_t i : closure) {
    if (!must_leave(i)) unit.push_back(to_move(i));
  }
  return PlanRelocation(engine, unit);
}

// Moves the members of `closure` that are on `node`, except for those that stop and stay.
Relocation Evict(Engine& engine, absl::Span<const ResidentVm> vms,
                 absl::Span<const uint32_t> closure, NodeId node, EvictionStrategy at_least) {
  const auto must_leave = [&](size_t i) {
    return vms[i].holding.node == node && vms[i].eviction != EvictionStrategy::kStop;
  };
  return MoveSomeOrAll(engine, closure, must_leave, [&](size_t i) {
    const EvictionStrategy strategy =
        must_leave(i) ? std::max(vms[i].eviction, at_least) : vms[i].eviction;
    VmToMove member = {.vm = vms[i], .restarts = strategy == EvictionStrategy::kRestart};
    member.vm.is_movable &= strategy != EvictionStrategy::kStop;
    return member;
  });
}

// Whether only the memory limit keeps the members from migrating.
bool CanLeaveByBookings(Engine& engine, absl::Span<const ResidentVm> vms,
                        absl::Span<const uint32_t> closure, NodeId node) {
  Transaction trial(engine.journal);
  return LiftMemoryLimit(engine, trial) &&
         Evict(engine, vms, closure, node, EvictionStrategy::kMigrate).ok();
}

}  // namespace

Relocation PlanMigration(Engine& engine, absl::Span<const ResidentVm> vms, size_t vm,
                         NodeId target) {
  const Ties ties(engine.ledger.groups(), vms);
  return MoveSomeOrAll(
      engine, ties.closure(vm), [&](size_t i) { return i == vm; },
      [&](size_t i) {
        return VmToMove{.vm = vms[i], .target = {.node = i == vm ? target : kNoNode}};
      });
}

DrainPlan PlanDrain(Engine& engine, absl::Span<const ResidentVm> vms, NodeId node,
                    EvictionStrategy fallback) {
  const auto is_on_node = [&](size_t i) { return vms[i].holding.node == node; };
  std::vector<size_t> order;
  for (size_t i = 0; i < vms.size(); ++i) {
    if (is_on_node(i)) order.push_back(i);
  }
  std::ranges::stable_sort(order, std::greater(), [&](size_t i) {
    return UrgencyOf(vms[i].priority, vms[i].claim.demand);
  });
  const Ties ties(engine.ledger.groups(), vms);
  std::map<uint64_t, const Claim*> planned;
  DrainPlan plan;
  Transaction trial(engine.journal);
  trial.SetUnavailable(node, true);
  for (const size_t vm : order) {
    if (planned.contains(vms[vm].id)) continue;
    for (const uint32_t i : ties.closure(vm)) planned[vms[i].id] = &vms[i].claim;
    Relocation step = Evict(engine, vms, ties.closure(vm), node, EvictionStrategy::kMigrate);
    const bool falls_back =
        step.blocked && !CanLeaveByBookings(engine, vms, ties.closure(vm), node);
    if (falls_back && fallback == EvictionStrategy::kRestart)
      step = Evict(engine, vms, ties.closure(vm), node, fallback);
    std::optional<BlockedVm> blocked;
    for (const uint32_t i : ties.closure(vm)) {
      const bool asks_to_stop = vms[i].eviction == EvictionStrategy::kStop;
      if (!is_on_node(i) || (step.ok() && !asks_to_stop)) continue;
      if (!vms[i].can_stop ||
          !(asks_to_stop || (falls_back && fallback == EvictionStrategy::kStop))) {
        blocked = step.blocked.value_or(BlockedVm{.vm = vms[i].id});
      } else if (!vms[i].is_stopped) {
        plan.stops.push_back(vms[i].id);
      }
    }
    if (blocked) plan.blocked.push_back(*blocked);
    for (const Move& move : step.moves) {
      trial.Release(*planned.at(move.vm), move.from);
      trial.Allocate(*planned.at(move.vm), move.to);
      plan.moves.push_back(move);
    }
  }
  return plan;
}

}  // namespace blixard::scheduler
