// Questions that begin with "why" and "what if", answered on a copy of the state.
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_QUESTIONS_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_QUESTIONS_H_

#include <grpcpp/support/status.h>

#include "absl/status/status.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/call_context.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

// As the two functions of placement_answers.h. Each answer takes a copy of what belongs to nodes,
// during which nothing is applied, and a look at every node: milliseconds where they are many.
// A query stops between two placements once `call` is cancelled, e.g. by its deadline.
absl::Status CheckRead(const v1::ExplainVmRequest& request);
absl::Status CheckRead(const v1::TryVmsRequest& request);
absl::Status CheckRead(const v1::CountVmsRequest& request);

grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::ExplainVmRequest& request, v1::ExplainVmResponse* response);
grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::TryVmsRequest& request, v1::TryVmsResponse* response);
grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::CountVmsRequest& request, v1::CountVmsResponse* response);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_QUESTIONS_H_
