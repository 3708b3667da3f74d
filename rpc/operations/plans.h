// Answers dry runs and cluster-wide plans. One that copies the state can take seconds, and each
// ends early if its call is cancelled.
#ifndef BLIXARD_RPC_OPERATIONS_PLANS_H_
#define BLIXARD_RPC_OPERATIONS_PLANS_H_

#include <grpcpp/grpcpp.h>

#include "rpc/proto/operations.pb.h"
#include "rpc/server/call_context.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::rpc {

grpc::Status Plan(const scheduler::PlacementPlanner& planner, const CallContext& call,
                  const v1::PlanRebalanceRequest& request, v1::PlanRebalanceResponse& response);
grpc::Status Plan(const scheduler::PlacementPlanner& planner, const CallContext& call,
                  const v1::CheckCapacityRequest& request, v1::CheckCapacityResponse& response);

// For REBALANCE_GOAL_LOAD, on the leader.
grpc::Status Plan(const scheduler::Balancer& balancer, const CallContext& call,
                  const v1::PlanRebalanceRequest& request, v1::PlanRebalanceResponse& response);
v1::PlanRebalanceResponse DescribePlan(const scheduler::LoadPlan& plan);

// Runs on the leader's planned state unless `runs_on_copy`. Only a maintenance needs `replicas`.
// A caller that is restricted to a tenant does not see the names of other tenants' VMs.
grpc::Status DryRun(const scheduler::PlacementPlanner& planner, const CallContext& call,
                    scheduler::Request request, bool runs_on_copy,
                    const scheduler::lifecycle::Replicas& replicas,
                    v1::OperationResponse& response);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_PLANS_H_
