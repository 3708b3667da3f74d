#include "scheduler/operations/stuck_nodes.h"

#include <cstdint>
#include <map>
#include <set>

#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler {
namespace {

using Obstacles = std::set<absl::string_view>;

void AddTargetObstacles(Draft& draft, uint32_t vm, float limit, Obstacles& obstacles) {
  constexpr absl::string_view kRules =
      "placement rules or preferences keep its VMs from other nodes";
  LoadTerm& load = *draft.load();
  const LoadTerm::Arrival arrival = {.load = load.Describe({vm}).load};
  const auto find_obstacle = [&](size_t row) -> absl::string_view {
    if (load.ComputeCpuCost(arrival, row) >= limit) {
      return load.nodes()[row].load().unknown_cores > 0
                 ? "VMs without samples count as busy on other nodes"
                 : "other nodes would be too busy";
    }
    if (!draft.HasRoom(vm, row)) return "other nodes have no room for the bookings";
    return load.ComputeCost(arrival, row, limit) == kAnyCost
               ? "other nodes have too little free memory"
               : kRules;
  };
  absl::string_view previous;
  for (const uint32_t row : draft.schedulable_rows()) {
    if (row == draft.source(vm)) continue;
    if (const absl::string_view obstacle = find_obstacle(row); obstacle.data() != previous.data())
      obstacles.insert(previous = obstacle);
  }
  if (previous.empty()) obstacles.insert("no other node is available");
}

// Those of the VMs that cannot move, and those on the targets of the most useful VM that can.
Obstacles FindObstacles(Draft& draft, absl::Span<const uint32_t> vms) {
  LoadTerm& load = *draft.load();
  Obstacles obstacles;
  uint32_t best = 0;
  float most = 0;
  for (const uint32_t vm : vms) {
    const NodeLoad::Score relief = load.ComputeRelief({vm});
    const float profit = relief.shortage_mib > 0 ? kAnyCost : relief.total() - load.Price({vm});
    if (!load.HasHistory(vm)) obstacles.insert("its VMs have too few samples");
    if (profit <= 0) continue;
    if (!draft.vms()[vm].can_move_unnoticed()) {
      obstacles.insert("its VMs are pinned, cannot migrate live or are held by a budget");
    } else if (draft.vms()[vm].is_resting) {
      obstacles.insert("its VMs rest after a migration");
    } else if (profit > most) {
      best = vm;
      most = profit;
    }
  }
  if (most > 0) AddTargetObstacles(draft, best, most, obstacles);
  return obstacles;
}

}  // namespace

std::vector<StuckNode> ExplainStuckNodes(Draft& draft, absl::Span<const Overload> overloads,
                                         absl::Span<const char* const> unfinished) {
  std::map<NodeId, std::vector<uint32_t>> residents;
  for (const Overload& overload : overloads) residents.try_emplace(overload.node);
  for (const Draft::Entry& move : draft.moves()) residents.erase(draft.vms()[move.vm].holding.node);
  for (uint32_t vm = 0; vm < draft.vms().size(); ++vm) {
    const auto found = residents.find(draft.vms()[vm].holding.node);
    if (found != residents.end()) found->second.push_back(vm);
  }
  std::vector<StuckNode> stuck;
  for (const auto& [node, vms] : residents) {
    const char* const reason = unfinished[Fleet::RowOf(node)];
    Obstacles obstacles;
    if (reason == nullptr || absl::string_view(reason) == kChainsCutShort)
      obstacles = FindObstacles(draft, vms);
    if (reason != nullptr) obstacles.insert(reason);
    stuck.push_back({.node = node,
                     .reason = obstacles.empty() ? "no move would gain more than its price"
                                                 : absl::StrJoin(obstacles, "; "),
                     .is_mild = obstacles.empty()});
  }
  return stuck;
}

}  // namespace blixard::scheduler
