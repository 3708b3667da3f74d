// Places submitted VMs, at once or from the pending queue.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ADMISSION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ADMISSION_H_

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Returns an operation's ID if the VMs wait or preempt, and 0 if they were placed.
Result Submit(Editor& editor, stored::Submission request);

// Tries a bounded number of the requests that the queue has woken.
void AdvanceQueue(Editor& editor);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_ADMISSION_H_
