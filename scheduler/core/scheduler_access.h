// The internals of a Scheduler, for this project's tests and benchmarks. Not a public header.
//
// Do not leave a booking in the ledger that the scheduler did not make: its plans and saves would
// overlook it.
#ifndef BLIXARD_SCHEDULER_CORE_SCHEDULER_ACCESS_H_
#define BLIXARD_SCHEDULER_CORE_SCHEDULER_ACCESS_H_

#include "scheduler/core/scheduler.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

namespace internal {
struct LocalState;  // change_journal.h
}  // namespace internal

struct SchedulerAccess {
  // Valid until the scheduler is loaded or assigned.
  static Engine& EngineOf(const Scheduler& scheduler);
  static internal::LocalState LocalStateOf(const Scheduler& scheduler, const PlacedVm& vm);
};

inline Ledger& LedgerOf(const Scheduler& scheduler) {
  return SchedulerAccess::EngineOf(scheduler).ledger;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_SCHEDULER_ACCESS_H_
