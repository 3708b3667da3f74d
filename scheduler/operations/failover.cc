#include "scheduler/operations/failover.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/operations/lost_vms.h"
#include "scheduler/operations/spare_nodes.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/place.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

struct Domain {
  std::vector<NodeId> nodes{};
  std::vector<const ResidentVm*> vms{};
};

std::map<std::string, Domain> FindDomains(const Fleet& fleet, absl::Span<const ResidentVm> vms,
                                          absl::string_view label) {
  std::map<std::string, Domain> domains;
  std::vector<Domain*> by_row(fleet.rows());
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (!fleet.Contains(node)) continue;
    const auto value = label.empty() ? fleet.name(node) : fleet.attributes(row).FindLabel(label);
    if (!value) continue;
    by_row[row] = &domains[std::string(*value)];
    by_row[row]->nodes.push_back(node);
  }
  for (const ResidentVm& vm : vms) {
    if (Domain* domain = by_row[Fleet::RowOf(vm.holding.node)]) domain->vms.push_back(&vm);
  }
  return domains;
}

// Marks the domain's nodes as unavailable until the transaction ends. Returns the VMs that may
// move, and adds the others to `left_over`.
std::vector<const ResidentVm*> LoseDomain(Transaction& transaction, const Domain& domain,
                                          std::vector<BlockedVm>& left_over) {
  for (const NodeId node : domain.nodes) transaction.SetUnavailable(node, true);
  std::vector<const ResidentVm*> movable;
  movable.reserve(domain.vms.size());
  for (const ResidentVm* vm : domain.vms) {
    vm->is_movable ? movable.push_back(vm) : left_over.push_back(ExplainImmovable(*vm));
  }
  return movable;
}

struct LossPacking {
  std::vector<Move> moves{};  // in the order of their placement
  std::vector<BlockedVm> left_over{};
  std::set<uint64_t> last_resorts{};  // the VMs that fit only such a node
  bool was_cancelled = false;
};

// Keeps the last placement of each VM that is not left over: the others were rolled back.
void DropRolledBackMoves(LossPacking& packing) {
  std::set<uint64_t> settled;
  for (const BlockedVm& blocked : packing.left_over) settled.insert(blocked.vm);
  std::vector<Move> kept;
  for (const Move& move : packing.moves | std::views::reverse) {
    if (settled.insert(move.vm).second) kept.push_back(move);
  }
  packing.moves.assign(kept.rbegin(), kept.rend());
}

// Moves the VMs within the open transaction. `search_effort` is as in PackLostVms. The moves
// include those of attempts that were rolled back.
LossPacking PackLoss(Engine& engine, absl::Span<const ResidentVm* const> lost,
                     size_t* search_effort, absl::FunctionRef<bool()> is_cancelled) {
  std::vector<ResidentVm> vms;
  vms.reserve(lost.size());
  for (const ResidentVm* vm : lost)
    vms.emplace_back(*vm).claim.cpu_features = {};  // it boots again
  LossPacking packing;
  std::map<uint64_t, BlockedVm> reasons;
  const auto place = [&](absl::Span<const ResidentVm> unit, const std::vector<VmToPlace>& gang) {
    packing.was_cancelled = packing.was_cancelled || is_cancelled();
    if (packing.was_cancelled) return true;
    const std::vector<Decision> decisions = PlacePreferring(engine, gang);
    if (!decisions.back().is_placed()) {
      if (unit.size() == 1)
        reasons[unit[0].id] = ExplainSearch(engine, unit[0].id, gang[0].claim, decisions.back());
      return false;
    }
    for (size_t i = 0; i < unit.size(); ++i) {
      packing.moves.push_back({.vm = unit[i].id,
                               .from = unit[i].holding,
                               .to = decisions[i].holding,
                               .restarts = !unit[i].is_stopped});
    }
    return true;
  };
  std::vector<ResidentVm> retried;
  for (ResidentVm& vm : PackLostVms(engine, std::move(vms), place, search_effort)) {
    if (vm.claim.last_resort_rows == nullptr) {
      packing.left_over.push_back(reasons.at(vm.id));
      continue;
    }
    vm.claim.excluded_rows = vm.claim.last_resort_rows = nullptr;
    retried.push_back(vm);
    packing.last_resorts.insert(vm.id);
  }
  for (const ResidentVm& vm : PackLostVms(engine, std::move(retried), place)) {
    packing.left_over.push_back(reasons.at(vm.id));
    packing.last_resorts.erase(vm.id);
  }
  return packing;
}

void AddLeftOver(const LossPacking& packing, std::vector<BlockedVm>& left_over) {
  left_over.insert(left_over.end(), packing.left_over.begin(), packing.left_over.end());
  std::ranges::sort(left_over, {}, &BlockedVm::vm);
}

// Makes one step of consecutive moves of tied VMs.
void JoinTiedMoves(const GroupTable& groups, absl::Span<const ResidentVm> vms,
                   std::vector<Move>& moves) {
  const Ties ties(groups, vms);
  std::map<uint64_t, uint32_t> closures;
  for (size_t i = 0; i < vms.size(); ++i) closures[vms[i].id] = ties.closure(i).front();
  for (size_t i = 1; i < moves.size(); ++i)
    moves[i].with_previous = closures.at(moves[i].vm) == closures.at(moves[i - 1].vm);
}

}  // namespace

absl::StatusOr<std::vector<DomainLoss>> PlanFailover(
    Engine& engine, absl::Span<const ResidentVm> vms, absl::string_view label,
    absl::FunctionRef<bool()> is_cancelled, absl::FunctionRef<void(uint64_t)> on_last_resort) {
  // In a large and full cluster, every domain would need a search.
  constexpr size_t kMaxSearchEffort = 65'536;
  size_t effort = 0;
  SpareNodes spare(engine);
  std::vector<DomainLoss> losses;
  for (const auto& [name, domain] : FindDomains(engine.ledger.fleet(), vms, label)) {
    DomainLoss& loss =
        losses.emplace_back(DomainLoss{.domain = name,
                                       .nodes = static_cast<uint32_t>(domain.nodes.size()),
                                       .vms = static_cast<uint32_t>(domain.vms.size())});
    Transaction trial(engine.journal);
    const std::vector<const ResidentVm*> lost = LoseDomain(trial, domain, loss.left_over);
    const LossPacking packing =
        spare.SurelyAbsorb(lost)
            ? LossPacking{.was_cancelled = !lost.empty() && is_cancelled()}
            : PackLoss(engine, lost, effort < kMaxSearchEffort ? &effort : nullptr, is_cancelled);
    if (packing.was_cancelled) return absl::CancelledError("the failover check was cancelled");
    std::ranges::for_each(packing.last_resorts, on_last_resort);
    AddLeftOver(packing, loss.left_over);
  }
  return losses;
}

RecoveryPlan PlanRecovery(Engine& engine, absl::Span<const NodeId> nodes,
                          absl::Span<const ResidentVm> vms) {
  Domain domain = {.nodes = {nodes.begin(), nodes.end()}};
  for (const ResidentVm& vm : vms) domain.vms.push_back(&vm);
  RecoveryPlan plan;
  Transaction trial(engine.journal);
  size_t effort = 0;
  LossPacking packing =
      PackLoss(engine, LoseDomain(trial, domain, plan.left_over), &effort, [] { return false; });
  AddLeftOver(packing, plan.left_over);
  DropRolledBackMoves(packing);
  plan.moves = std::move(packing.moves);
  JoinTiedMoves(engine.ledger.groups(), vms, plan.moves);
  return plan;
}

}  // namespace blixard::scheduler
