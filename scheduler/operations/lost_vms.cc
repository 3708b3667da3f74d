#include "scheduler/operations/lost_vms.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "scheduler/operations/amounts.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/gang.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler {
namespace {

// The search recurses once per VM, and rarely succeeds for more.
constexpr size_t kMaxSearchedVms = 256;
// Per search and not per second, so that the same state always gives the same packing.
constexpr size_t kMaxSearchSteps = 2048;

using NodesByVm = std::map<uint64_t, NodeId>;

// Looks for nodes for all VMs that fit alone, at their full memory. Empty if it fails.
NodesByVm SearchPacking(Engine& engine, absl::Span<const ResidentVm> vms, bool needs_samples,
                        size_t& effort) {
  effort += vms.size();
  if (vms.size() > kMaxSearchedVms) return {};
  Transaction search(engine.journal);
  for (const ResidentVm& vm : vms) search.Release(vm.claim, vm.holding);
  std::vector<uint64_t> ids;
  std::vector<VmToPlace> gang;
  for (const ResidentVm& vm : vms) {
    VmToPlace member = {.claim = WithoutQuota(vm.claim)};
    member.claim.load[1] = 0;
    if (!needs_samples) member.claim.needs_samples = false;
    Transaction alone(engine.journal);
    if (!PlanPlacement(engine, alone, member).is_placed()) continue;
    ids.push_back(vm.id);
    gang.push_back(member);
  }
  if (gang.empty()) return {};
  size_t steps = 0;
  const GangPlan plan =
      PlanGang(engine, search, gang, gang.size(), [&] { return ++steps > kMaxSearchSteps; });
  effort += steps / 2;  // it asks about twice per placement
  NodesByVm nodes;
  for (size_t i = 0; i < plan.decisions.size(); ++i) nodes[ids[i]] = plan.decisions[i].holding.node;
  return nodes;
}

std::vector<ResidentVm> PackInOrder(Engine& engine, absl::Span<const ResidentVm> vms,
                                    const NodesByVm& nodes, PlaceUnit place) {
  const Ties ties(engine.ledger.groups(), vms);
  std::vector<ResidentVm> left_over;
  for (size_t first = 0; first < vms.size(); ++first) {
    if (ties.closure(first).front() != first) continue;
    Transaction move(engine.journal);
    std::vector<ResidentVm> unit;
    std::vector<VmToPlace> gang;
    for (const uint32_t member : ties.closure(first)) {
      const ResidentVm& vm = unit.emplace_back(vms[member]);
      move.Release(vm.claim, vm.holding);
      gang.push_back({.claim = WithoutQuota(vm.claim),
                      .node = nodes.contains(vm.id) ? nodes.at(vm.id) : kNoNode});
    }
    const size_t earlier = left_over.size();
    const bool is_together = unit.size() > 1 && place(unit, gang);
    for (size_t i = 0; i < unit.size() && !is_together; ++i) {
      if (!place({unit[i]}, {gang[i]})) left_over.push_back(unit[i]);
    }
    if (left_over.size() - earlier == unit.size()) continue;
    for (const ResidentVm& vm : absl::MakeSpan(left_over).subspan(earlier))
      move.Allocate(vm.claim, vm.holding);
    move.Commit();
  }
  return left_over;
}

}  // namespace

std::vector<ResidentVm> PackLostVms(Engine& engine, std::vector<ResidentVm> vms, PlaceUnit place,
                                    size_t* search_effort) {
  std::ranges::sort(vms, std::greater(), [](const ResidentVm& vm) {
    return std::tuple(!vm.is_stopped, UrgencyOf(vm.priority, vm.claim.demand), UINT64_MAX - vm.id);
  });
  for (ResidentVm& vm : vms) {
    if (!vm.claim.excluded_rows && !vm.claim.IsLastResort(vm.holding.node))
      vm.claim.excluded_rows = vm.claim.last_resort_rows;
  }
  {
    Transaction greedy(engine.journal);
    std::vector<ResidentVm> left_over = PackInOrder(engine, vms, {}, place);
    if (search_effort == nullptr || (vms.size() > kMaxSearchedVms && !vms.back().is_stopped) ||
        std::ranges::all_of(left_over, &ResidentVm::is_stopped)) {
      greedy.Commit();
      return left_over;
    }
  }
  // Room is short, so stopped members leave their groups until all running VMs have had their turn.
  const auto first_stopped = std::ranges::find(vms, true, &ResidentVm::is_stopped);
  const auto running = absl::MakeSpan(vms).first(static_cast<size_t>(first_stopped - vms.begin()));
  const auto stopped = absl::MakeSpan(vms).subspan(running.size());
  Transaction searched(engine.journal);
  for (const ResidentVm& vm : stopped) searched.Release(vm.claim, vm.holding);
  NodesByVm nodes = SearchPacking(engine, running, /*needs_samples=*/true, *search_effort);
  if (nodes.size() < running.size() && AwaitsMemorySamples(engine)) {
    const NodesByVm more = SearchPacking(engine, running, /*needs_samples=*/false, *search_effort);
    if (more.size() > nodes.size()) nodes = more;
  }
  std::vector<ResidentVm> left_over = PackInOrder(engine, running, nodes, place);
  for (const ResidentVm& vm : stopped) searched.Allocate(vm.claim, vm.holding);
  // A member that is left over must not draw stopped ones away from those that have restarted.
  std::vector<ResidentVm> tied;
  std::ranges::copy_if(left_over, std::back_inserter(tied), [&](const ResidentVm& vm) {
    return !FindTyingGroups(engine.ledger.groups(), vm.claim).empty();
  });
  for (const ResidentVm& vm : tied) searched.Release(vm.claim, vm.holding);
  std::ranges::move(PackInOrder(engine, stopped, {}, place), std::back_inserter(left_over));
  for (const ResidentVm& vm : tied) searched.Allocate(vm.claim, vm.holding);
  searched.Commit();
  return left_over;
}

std::vector<Decision> PlacePreferring(Engine& engine, std::vector<VmToPlace> gang) {
  std::vector<Decision> decisions = PlaceAll(engine, gang);
  bool names_node = false;
  for (VmToPlace& vm : gang) names_node |= std::exchange(vm.node, kNoNode) != kNoNode;
  return decisions.back().is_placed() || !names_node ? decisions : PlaceAll(engine, gang);
}

}  // namespace blixard::scheduler
