#include "scheduler/operations/failover.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/operations/amounts.h"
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

// Places tied VMs as a gang. If that fails, it saves as many of them as it can.
void Restart(Engine& engine, Transaction& transaction, absl::Span<const ResidentVm> vms,
             absl::Span<const uint32_t> unit, DomainLoss& loss) {
  std::vector<VmToPlace> gang;
  for (const uint32_t i : unit) gang.push_back({.claim = WithoutQuota(vms[i].claim)});
  if (gang.size() > 1 && PlaceAll(engine, gang).back().is_placed()) return;
  for (size_t i = 0; i < gang.size(); ++i) {
    const Decision decision = PlanPlacement(engine, transaction, gang[i]);
    if (decision.is_placed()) continue;
    loss.left_over.push_back(ExplainSearch(engine, vms[unit[i]].id, gang[i].claim, decision));
  }
}

// Returns nullopt if cancelled.
std::optional<DomainLoss> PlanLoss(Engine& engine, const Domain& domain,
                                   absl::FunctionRef<bool()> is_cancelled) {
  DomainLoss loss = {.nodes = static_cast<uint32_t>(domain.nodes.size()),
                     .vms = static_cast<uint32_t>(domain.vms.size())};
  Transaction transaction(engine.journal);
  for (const NodeId node : domain.nodes) transaction.SetUnavailable(node, true);
  std::vector<ResidentVm> vms;
  for (const ResidentVm* vm : domain.vms) {
    if (vm->is_movable) {
      transaction.Release(vm->claim, vm->holding);
      vms.push_back(*vm);
      vms.back().claim.cpu_features = {};  // it boots again
    } else {
      loss.left_over.push_back(ExplainImmovable(*vm));
    }
  }
  std::ranges::sort(vms, std::greater(), [](const ResidentVm& vm) {
    return std::tuple(!vm.is_stopped, UrgencyOf(vm.priority, vm.claim.demand), UINT64_MAX - vm.id);
  });
  const Ties ties(engine.ledger.groups(), vms);
  for (size_t i = 0; i < vms.size(); ++i) {
    if (is_cancelled()) return std::nullopt;
    if (ties.closure(i).front() == i) Restart(engine, transaction, vms, ties.closure(i), loss);
  }
  std::ranges::sort(loss.left_over, {}, &BlockedVm::vm);
  return loss;
}

}  // namespace

absl::StatusOr<std::vector<DomainLoss>> PlanFailover(Engine& engine,
                                                     absl::Span<const ResidentVm> vms,
                                                     absl::string_view label,
                                                     absl::FunctionRef<bool()> is_cancelled) {
  std::vector<DomainLoss> losses;
  for (const auto& [name, domain] : FindDomains(engine.ledger.fleet(), vms, label)) {
    std::optional<DomainLoss> loss = PlanLoss(engine, domain, is_cancelled);
    if (!loss) return absl::CancelledError("the failover check was cancelled");
    loss->domain = name;
    losses.push_back(*std::move(loss));
  }
  return losses;
}

}  // namespace blixard::scheduler
