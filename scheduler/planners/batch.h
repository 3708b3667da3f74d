// Plans many VMs within one work budget: batches, gangs and counts.
#ifndef BLIXARD_SCHEDULER_PLANNERS_BATCH_H_
#define BLIXARD_SCHEDULER_PLANNERS_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// The caller's side of a batch. Its VMs are visited in order, and each sees the earlier ones.
class Batch {
 public:
  virtual ~Batch() = default;

  // Returns the next VM, or nullopt if the caller itself rejects it.
  virtual std::optional<VmToPlace> Next(Transaction& transaction) = 0;
  // Takes the decision for that VM. Side effects belong in `transaction`.
  virtual void OnDecision(Transaction& transaction, const VmToPlace& vm,
                          const Decision& decision) = 0;
  // Forgets all results and starts again at the first VM, after a rollback. A gang that does not
  // fit in order is read again without OnDecision, and then decided again. False: not supported, so
  // only the request order is tried.
  virtual bool Restart() { return false; }
  // True defers the remaining VMs, like an exhausted budget.
  virtual bool IsCancelled() const { return false; }
};

struct BatchSize {
  size_t vms = 0;
  size_t at_least = 0;    // if fewer can be placed, none is
  bool may_defer = true;  // false for a gang that its caller cannot split
};

enum class BatchEnd : uint8_t {
  kCommitted,
  kTooFewFit,  // rolled back
  kDeferred,   // rolled back, because the budget ran out before `at_least` VMs were placed
  kGaveUp,     // as kTooFewFit, but the gang search could not rule out that a placement exists
};

// Places the VMs in order. If fewer than `at_least` fit that way, it searches for another
// arrangement (see gang.h). If that fails too, the batch ends with the decisions in request order,
// up to the one that put `at_least` out of reach. The first search is never deferred, so
// resubmitting the deferred VMs makes progress.
BatchEnd PlanBatch(Engine& engine, const BatchSize& size, Batch& batch);

// How many copies of `vm` can be placed, up to `at_most`, in the best domain if the VM starts an
// affinity group. Changes nothing. Every thousand copies have one work budget. Errors: kAborted if
// that runs out; kCancelled; kFailedPrecondition if a plug-in fails.
absl::StatusOr<size_t> CountPlacements(Engine& engine, const VmToPlace& vm, size_t at_most,
                                       absl::FunctionRef<bool()> is_cancelled);

// kAborted, for work that was deferred.
absl::Status BudgetExhaustedError();

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_BATCH_H_
