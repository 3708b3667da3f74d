#include "scheduler/planners/place.h"

#include <glog/logging.h>

#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

using Verdict = Decision::Verdict;

Decision Book(Engine& engine, Transaction& transaction, const Claim& claim, NodeId node) {
  Holding holding;
  if (claim.demand.needs_parts()) {
    holding = PickParts(engine.ledger.fleet().parts(Fleet::RowOf(node)), claim.demand);
  }
  holding.node = node;
  transaction.Allocate(claim, holding);
  return {.verdict = Verdict::kPlaced, .holding = holding};
}

Decision CheckAndBook(Engine& engine, Transaction& transaction, const Claim& claim, NodeId node,
                      CheckFor purpose) {
  if (const auto excess = engine.ledger.tenants().FindExcess(claim.tenant, *claim.vm)) {
    return {.verdict = Verdict::kOverQuota, .excess = *excess};
  }
  if (node == kNoNode) {
    node = SelectNode(engine, transaction, claim);
    if (node == kNoNode) return {.verdict = Verdict::kNoFit};
    // Replicas book decisions unchecked, so a fault in the index must not get further.
    CHECK(engine.ledger.fleet().Check(node, claim.demand) == Misfit::kNone) << "node " << node;
  } else if (const Misfit misfit = CheckNode(engine, claim, node, purpose);
             misfit != Misfit::kNone) {
    return {.verdict = Verdict::kNoFit, .misfit = misfit};
  }
  return Book(engine, transaction, claim, node);
}

}  // namespace

Decision PlanPlacement(Engine& engine, Transaction& transaction, const VmToPlace& vm) {
  if (!vm.is_running)
    return CheckAndBook(engine, transaction, vm.claim, vm.node, CheckFor::kPlacement);
  if (!engine.ledger.fleet().CanAdopt(vm.node, vm.claim.demand)) {
    return {.verdict = Verdict::kUnsuitable};
  }
  return Book(engine, transaction, vm.claim, vm.node);
}

Decision PlanResize(Engine& engine, const Claim& from, const Holding& holding, const Claim& to) {
  Transaction transaction(engine.journal);
  transaction.Release(from, holding);
  const Decision decision = CheckAndBook(engine, transaction, to, holding.node, CheckFor::kResize);
  if (decision.is_placed()) transaction.Commit();
  return decision;
}

}  // namespace blixard::scheduler
