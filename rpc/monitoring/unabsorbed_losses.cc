#include "rpc/monitoring/unabsorbed_losses.h"

#include "absl/strings/str_cat.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {

ProblemList FindUnabsorbedLosses(const scheduler::PlacementPlanner& planner,
                                 absl::FunctionRef<bool()> is_cancelled) {
  scheduler::Sandbox sandbox(planner);
  const auto vms = sandbox.ListResidents(scheduler::Sandbox::Purpose::kFailover);
  auto losses = scheduler::PlanFailover(sandbox.engine(), vms, "", is_cancelled);
  ProblemList list;
  if (!losses.ok()) return list;
  const scheduler::LifecycleTable& table = sandbox.state().lifecycle();
  for (scheduler::DomainLoss& loss : *losses) {
    std::erase_if(loss.left_over, [&](const scheduler::BlockedVm& each) {
      return each.misfit == scheduler::Misfit::kNone || table.vm(each.vm).stopped() ||
             table.vm(each.vm).parked();
    });
    const scheduler::NodeId node = sandbox.state().ledger().fleet().Find(loss.domain);
    if (loss.is_absorbed() || scheduler::IsUnavailable(table.node(node))) continue;
    list.Add(v1::Problem::UNABSORBED_LOSS, loss.domain,
             absl::StrCat(loss.left_over.size(), " of its ", loss.vms,
                          " VMs would fit nowhere; see blixardctl cluster capacity"));
  }
  return list;
}

}  // namespace blixard::rpc
