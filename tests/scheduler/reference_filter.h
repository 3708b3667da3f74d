// The hard placement rules as plain loops. Shares no code with scheduler/filter or scheduler/index.
#ifndef BLIXARD_TESTS_SCHEDULER_REFERENCE_FILTER_H_
#define BLIXARD_TESTS_SCHEDULER_REFERENCE_FILTER_H_

#include <vector>

#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {

// By row, the first reason why the node rejects the claim. kCordoned for a row without a node.
std::vector<Misfit> CheckAllRows(const Ledger& ledger, const Claim& claim);

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_REFERENCE_FILTER_H_
