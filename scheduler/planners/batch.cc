#include "scheduler/planners/batch.h"

namespace blixard::scheduler {

BatchEnd PlanBatch(Engine& engine, const BatchSize& size, Batch& batch) {
  const WorkBudget budget(engine);
  Transaction transaction(engine.journal);
  size_t failed = 0;
  bool is_deferring = false;
  for (size_t i = 0; i < size.vms; ++i) {
    Decision decision = {.verdict = Decision::Verdict::kDeferred};
    if (const std::optional<VmToPlace> vm = batch.Next(transaction)) {
      const bool defers =
          !vm->is_running && budget.used() > 0 && (budget.IsExhausted() || batch.IsCancelled());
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

absl::StatusOr<size_t> CountPlacements(Engine& engine, const VmToPlace& vm, size_t at_most,
                                       absl::FunctionRef<bool()> is_cancelled) {
  constexpr size_t kCopiesPerBudget = 1000;
  Transaction transaction(engine.journal);
  for (size_t count = 0; count < at_most;) {
    const WorkBudget budget(engine);
    for (size_t i = 0; i < kCopiesPerBudget && count < at_most; ++i, ++count) {
      if (is_cancelled()) return absl::CancelledError();
      if (budget.IsExhausted()) return BudgetExhaustedError();
      if (!PlanPlacement(engine, transaction, vm).is_placed()) return count;
    }
  }
  return at_most;
}

absl::Status BudgetExhaustedError() {
  return absl::AbortedError(
      "the request exhausted its search budget, so it is unknown whether the remaining VMs fit; "
      "retry with fewer VMs or simpler constraints");
}

}  // namespace blixard::scheduler
