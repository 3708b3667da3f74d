// Error messages with names and numbers for writes that the state machine rejected.
#ifndef BLIXARD_RPC_SERVICE_REJECTION_DETAILS_H_
#define BLIXARD_RPC_SERVICE_REJECTION_DETAILS_H_

#include <string>

#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Explains a kQuota or kUnsuitable outcome of `request`, which must concern a single node or VM.
//
// A stored outcome holds only a code, so the numbers come from the current `state`, which may be
// newer than the rejection. Returns "" if that state does not explain it, and for other codes.
// Briefly takes the state's read lock.
std::string DescribeRejection(scheduler::OutcomeCode code, const scheduler::Request& request,
                              const scheduler::PlacementStateMachine& state);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_REJECTION_DETAILS_H_
