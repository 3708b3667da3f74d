#include "scheduler/planners/batch.h"

#include <deque>
#include <vector>

#include "scheduler/planners/gang.h"

namespace blixard::scheduler {
namespace {

enum class Deferral : uint8_t { kAllowed, kNever };

BatchEnd PlanInOrder(Engine& engine, const BatchSize& size, Batch& batch, Deferral deferral) {
  const WorkBudget budget(engine);
  Transaction transaction(engine.journal);
  size_t failed = 0;
  bool is_deferring = false;
  for (size_t i = 0; i < size.vms; ++i) {
    Decision decision = {.verdict = Decision::Verdict::kDeferred};
    if (const std::optional<VmToPlace> vm = batch.Next(transaction)) {
      const bool defers = deferral == Deferral::kAllowed && !vm->is_running && budget.used() > 0 &&
                          (budget.IsExhausted() || batch.IsCancelled());
      is_deferring |= defers;
      if (!defers) decision = PlanPlacement(engine, transaction, *vm);
      batch.OnDecision(transaction, *vm, decision);
    }
    if (!decision.is_placed() && ++failed > size.vms - size.at_least) {
      return is_deferring ? BatchEnd::kDeferred : BatchEnd::kTooFewFit;
    }
  }
  transaction.Commit();
  return BatchEnd::kCommitted;
}

// The VMs of a batch that the caller accepts.
struct Gang {
  std::deque<VmSpec> specs;  // copies, because the caller's last only until it reads the next VM
  std::vector<VmToPlace> vms;
  std::vector<size_t> positions;  // in the batch
};

Gang ReadGang(Transaction& transaction, size_t size, Batch& batch) {
  Gang gang;
  for (size_t i = 0; i < size; ++i) {
    std::optional<VmToPlace> vm = batch.Next(transaction);
    if (!vm) continue;
    if (gang.specs.empty() || gang.specs.back() != *vm->claim.vm) {
      gang.specs.push_back(*vm->claim.vm);
    }
    vm->claim.vm = &gang.specs.back();
    gang.vms.push_back(*vm);
    gang.positions.push_back(i);
  }
  return gang;
}

// Passes the decisions to the caller in request order. Only now can it reject a VM because of an
// earlier one, such as a duplicate name. Then this returns false and removes the VM from `gang`.
bool Deliver(Transaction& transaction, const GangPlan& plan, size_t size, Batch& batch,
             Gang& gang) {
  size_t member = 0;
  size_t kept = 0;
  for (size_t i = 0; i < size; ++i) {
    const bool is_member = member < gang.vms.size() && gang.positions[member] == i;
    const Decision decision = is_member ? plan.decisions[member++] : Decision{};
    const std::optional<VmToPlace> vm = batch.Next(transaction);
    if (vm) batch.OnDecision(transaction, *vm, decision);
    if (!is_member || (!vm && decision.is_placed())) continue;
    gang.vms[kept] = gang.vms[member - 1];
    gang.positions[kept++] = i;
  }
  gang.vms.resize(kept);
  gang.positions.resize(kept);
  return kept == member;
}

GangPlan::End Rearrange(Engine& engine, const BatchSize& size, Batch& batch) {
  const WorkBudget budget(engine);
  const auto must_stop = [&] { return budget.IsExhausted() || batch.IsCancelled(); };
  Transaction transaction(engine.journal);
  Gang gang = ReadGang(transaction, size.vms, batch);
  while (gang.vms.size() >= size.at_least) {
    Transaction attempt(engine.journal);
    const GangPlan plan = PlanGang(engine, attempt, gang.vms, size.at_least, must_stop);
    if (plan.end != GangPlan::End::kPlaced) return plan.end;
    batch.Restart();
    if (!Deliver(attempt, plan, size.vms, batch, gang)) continue;
    attempt.Commit();
    transaction.Commit();
    return plan.end;
  }
  return GangPlan::End::kNoFit;
}

}  // namespace

BatchEnd PlanBatch(Engine& engine, const BatchSize& size, Batch& batch) {
  const BatchEnd in_order =
      PlanInOrder(engine, size, batch, size.may_defer ? Deferral::kAllowed : Deferral::kNever);
  if (in_order != BatchEnd::kTooFewFit || size.at_least < 2 || !batch.Restart()) return in_order;
  const GangPlan::End searched = Rearrange(engine, size, batch);
  if (searched == GangPlan::End::kPlaced) return BatchEnd::kCommitted;
  // Repeats the first attempt, which stayed within the budget, to give the caller its reasons.
  batch.Restart();
  const BatchEnd end = PlanInOrder(engine, size, batch, Deferral::kNever);
  return end == BatchEnd::kTooFewFit && searched == GangPlan::End::kGaveUp ? BatchEnd::kGaveUp
                                                                           : end;
}

absl::Status BudgetExhaustedError() {
  return absl::AbortedError(
      "the request exhausted its search budget, so it is unknown whether the remaining VMs fit; "
      "retry with fewer VMs or simpler constraints");
}

}  // namespace blixard::scheduler
