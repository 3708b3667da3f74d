#include "scheduler/planners/place.h"

#include <glog/logging.h>

#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

using Verdict = Decision::Verdict;

Decision Book(Transaction& transaction, const Claim& claim, const Holding& holding) {
  transaction.Allocate(claim, holding);
  return {.verdict = Verdict::kPlaced, .holding = holding};
}

Decision Adopt(const Engine& engine, Transaction& transaction, const VmToPlace& vm) {
  const Fleet& fleet = engine.ledger.fleet();
  if (!fleet.CanAdopt(vm.node, fleet.BindDisk(vm.claim.demand, vm.node)))
    return {.verdict = Verdict::kUnsuitable};
  Holding holding = PickFittingParts(fleet.parts(Fleet::RowOf(vm.node)), vm.claim.demand);
  holding.node = vm.node;
  if (vm.devices != 0) holding.devices = vm.devices;
  if (vm.cells != 0) holding.cells = vm.cells;
  if (!fleet.CanRestore(vm.claim.demand, holding)) return {.verdict = Verdict::kUnsuitable};
  return Book(transaction, vm.claim, holding);
}

std::optional<QuotaExcess> FindExcessOfPlacement(const TenantTable& tenants, const Claim& claim) {
  if (!claim.has_booked_disk) return tenants.FindExcess(claim.tenant, *claim.vm);
  VmSpec rest = *claim.vm;
  rest.resources.disk_gib = 0;
  return tenants.FindExcess(claim.tenant, rest);
}

}  // namespace

Decision PlanPlacement(Engine& engine, Transaction& transaction, const VmToPlace& vm) {
  if (vm.is_running) return Adopt(engine, transaction, vm);
  const Claim& claim = vm.claim;
  if (const auto excess = FindExcessOfPlacement(engine.ledger.tenants(), claim);
      excess && claim.counts_for_tenant) {
    return {.verdict = Verdict::kOverQuota, .excess = *excess};
  }
  const PluginWatch plugins(engine.plugins);
  const auto refuse = [&](Misfit misfit) {
    return Decision{.verdict = plugins.has_failed() ? Verdict::kPluginFailed : Verdict::kNoFit,
                    .misfit = misfit};
  };
  NodeId node = vm.node;
  if (node == kNoNode) {
    node = SelectNode(engine, transaction, claim);
    if (node == kNoNode) return refuse(Misfit::kNone);
    // Replicas book decisions unchecked, so a fault in the index must not get further.
    CHECK(engine.ledger.fleet().HasRoom(node, claim.demand)) << "node " << node;
  } else if (const Misfit misfit = CheckNode(engine, claim, node, CheckFor::kPlacement);
             misfit != Misfit::kNone) {
    return refuse(misfit);
  }
  return Book(transaction, claim, SelectParts(engine, claim, node));
}

}  // namespace blixard::scheduler
