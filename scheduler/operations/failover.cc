#include "scheduler/operations/failover.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/operations/lost_vms.h"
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

// Returns nullopt if cancelled. `search_effort` is as in PackLostVms. `trials` gets every
// placement, also those that are rolled back.
std::optional<DomainLoss> PlanLoss(Engine& engine, const Domain& domain, size_t* search_effort,
                                   absl::FunctionRef<bool()> is_cancelled,
                                   absl::FunctionRef<void(uint64_t)> on_last_resort,
                                   std::vector<Move>* trials = nullptr) {
  DomainLoss loss = {.nodes = static_cast<uint32_t>(domain.nodes.size()),
                     .vms = static_cast<uint32_t>(domain.vms.size())};
  Transaction transaction(engine.journal);
  for (const NodeId node : domain.nodes) transaction.SetUnavailable(node, true);
  std::vector<ResidentVm> vms;
  for (const ResidentVm* vm : domain.vms) {
    if (vm->is_movable) {
      vms.push_back(*vm);
      vms.back().claim.cpu_features = {};  // it boots again
    } else {
      loss.left_over.push_back(ExplainImmovable(*vm));
    }
  }
  bool was_cancelled = false;
  std::map<uint64_t, BlockedVm> reasons;
  const auto place = [&](absl::Span<const ResidentVm> unit, const std::vector<VmToPlace>& gang) {
    was_cancelled = was_cancelled || is_cancelled();
    if (was_cancelled) return true;
    const std::vector<Decision> decisions = PlacePreferring(engine, gang);
    const Decision& decision = decisions.back();
    for (size_t i = 0; trials != nullptr && decision.is_placed() && i < unit.size(); ++i) {
      trials->push_back({.vm = unit[i].id,
                         .from = unit[i].holding,
                         .to = decisions[i].holding,
                         .restarts = !unit[i].is_stopped});
    }
    if (!decision.is_placed() && unit.size() == 1)
      reasons[unit[0].id] = ExplainSearch(engine, unit[0].id, gang[0].claim, decision);
    return decision.is_placed();
  };
  std::vector<ResidentVm> retried;
  std::set<uint64_t> last_resorts;
  for (ResidentVm& vm : PackLostVms(engine, std::move(vms), place, search_effort)) {
    if (vm.claim.last_resort_rows == nullptr) {
      loss.left_over.push_back(reasons.at(vm.id));
      continue;
    }
    vm.claim.excluded_rows = vm.claim.last_resort_rows = nullptr;
    retried.push_back(vm);
    last_resorts.insert(vm.id);
  }
  for (const ResidentVm& vm : PackLostVms(engine, std::move(retried), place)) {
    loss.left_over.push_back(reasons.at(vm.id));
    last_resorts.erase(vm.id);
  }
  std::ranges::for_each(last_resorts, on_last_resort);
  if (was_cancelled) return std::nullopt;
  std::ranges::sort(loss.left_over, {}, &BlockedVm::vm);
  return loss;
}

}  // namespace

absl::StatusOr<std::vector<DomainLoss>> PlanFailover(
    Engine& engine, absl::Span<const ResidentVm> vms, absl::string_view label,
    absl::FunctionRef<bool()> is_cancelled, absl::FunctionRef<void(uint64_t)> on_last_resort) {
  // In a large and full cluster, every domain would need a search.
  constexpr size_t kMaxSearchEffort = 65'536;
  size_t effort = 0;
  std::vector<DomainLoss> losses;
  for (const auto& [name, domain] : FindDomains(engine.ledger.fleet(), vms, label)) {
    std::optional<DomainLoss> loss =
        PlanLoss(engine, domain, effort < kMaxSearchEffort ? &effort : nullptr, is_cancelled,
                 on_last_resort);
    if (!loss) return absl::CancelledError("the failover check was cancelled");
    loss->domain = name;
    losses.push_back(*std::move(loss));
  }
  return losses;
}

RecoveryPlan PlanRecovery(Engine& engine, absl::Span<const NodeId> nodes,
                          absl::Span<const ResidentVm> vms) {
  Domain domain = {.nodes = {nodes.begin(), nodes.end()}};
  for (const ResidentVm& vm : vms) domain.vms.push_back(&vm);
  size_t effort = 0;
  std::vector<Move> trials;
  std::optional<DomainLoss> loss =
      PlanLoss(engine, domain, &effort, [] { return false; }, [](uint64_t) {}, &trials);
  RecoveryPlan plan = {.left_over = std::move(loss->left_over)};

  // The last trial of each VM stands. Consecutive moves of tied VMs are one step.
  const Ties ties(engine.ledger.groups(), vms);
  std::map<uint64_t, uint32_t> closures;
  for (size_t i = 0; i < vms.size(); ++i) closures[vms[i].id] = ties.closure(i).front();
  for (const BlockedVm& blocked : plan.left_over) closures.erase(blocked.vm);
  std::optional<uint32_t> later;
  for (auto trial = trials.rbegin(); trial != trials.rend(); ++trial) {
    const auto closure = closures.extract(trial->vm);
    if (closure.empty()) continue;
    if (std::exchange(later, closure.mapped()) == closure.mapped())
      plan.moves.back().with_previous = true;
    plan.moves.push_back(*trial);
  }
  std::ranges::reverse(plan.moves);
  return plan;
}

}  // namespace blixard::scheduler
