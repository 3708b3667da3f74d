// Turns the outcome of a lifecycle write into its response or error.
#ifndef BLIXARD_RPC_OPERATIONS_LIFECYCLE_OUTCOMES_H_
#define BLIXARD_RPC_OPERATIONS_LIFECYCLE_OUTCOMES_H_

#include <grpcpp/grpcpp.h>

#include "absl/strings/string_view.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Decodes `bytes` into `outcome`, and returns its status.
grpc::Status ReadLifecycleOutcome(absl::string_view bytes, const scheduler::Request& request,
                                  scheduler::Outcome& outcome);

// A PlacementCalls::Reply::answer for a v1::OperationResponse.
grpc::Status AnswerOperation(absl::string_view bytes, const scheduler::Request& request,
                             const scheduler::PlacementStateMachine& machine,
                             google::protobuf::Message* message);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_LIFECYCLE_OUTCOMES_H_
