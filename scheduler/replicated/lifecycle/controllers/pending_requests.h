// The records of a request in the pending queue.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PENDING_REQUESTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PENDING_REQUESTS_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/editor/progress.h"

namespace blixard::scheduler::lifecycle {

// Stores the request with an operation of the same ID, and adds it to the queue. Checks no limit.
uint64_t Enqueue(Editor& editor, const stored::Submission& request);

// Releases the capacity held for a preemptor, and restarts its victims that are still placed.
void EndPreemption(Editor& editor, uint64_t id);

// The same for one nomination. Its victims stay so if the operation has another on their node.
void EndNomination(Editor& editor, uint64_t hold);

// Finishes a pending request or a reservation, and releases everything that it holds.
void EndRequest(Editor& editor, uint64_t id, stored::Operation::State state,
                std::string reason = "");

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PENDING_REQUESTS_H_
