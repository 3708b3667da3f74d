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
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

// Tries the members of the closure that must leave, and then all of them.
Relocation MoveSomeOrAll(Engine& engine, absl::Span<const ResidentVm> vms,
                         absl::Span<const uint32_t> closure, const auto& must_leave,
                         NodeId target) {
  std::vector<VmToMove> unit;
  for (const uint32_t i : closure) {
    if (must_leave(i)) unit.push_back({.vm = vms[i], .target = {.node = target}});
  }
  Relocation some = PlanRelocation(engine, unit);
  if (some.ok() || unit.size() == closure.size()) return some;
  for (const uint32_t i : closure) {
    if (!must_leave(i)) unit.push_back({.vm = vms[i]});
  }
  return PlanRelocation(engine, unit);
}

}  // namespace

Relocation PlanMigration(Engine& engine, absl::Span<const ResidentVm> vms, size_t vm,
                         NodeId target) {
  const Ties ties(engine.ledger.groups(), vms);
  return MoveSomeOrAll(engine, vms, ties.closure(vm), [&](size_t i) { return i == vm; }, target);
}

DrainPlan PlanDrain(Engine& engine, absl::Span<const ResidentVm> vms, NodeId node) {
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
    const Relocation step = MoveSomeOrAll(engine, vms, ties.closure(vm), is_on_node, kNoNode);
    if (step.blocked) plan.blocked.push_back(*step.blocked);
    for (const Move& move : step.moves) {
      trial.Release(*planned.at(move.vm), move.from);
      trial.Allocate(*planned.at(move.vm), move.to);
      plan.moves.push_back(move);
    }
  }
  return plan;
}

}  // namespace blixard::scheduler
