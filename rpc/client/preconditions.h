// Makes a write conditional on what the caller has read:
//
//   *request.mutable_precondition() = PreconditionOf(vm);
//
// The write then fails with kAborted if the object has changed or was replaced.
#ifndef BLIXARD_RPC_CLIENT_PRECONDITIONS_H_
#define BLIXARD_RPC_CLIENT_PRECONDITIONS_H_

#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// Each takes an object exactly as a read has returned it. An object without a version gives a
// precondition that always fails.
v1::Precondition PreconditionOf(const v1::Vm& vm);  // placed or pending
v1::Precondition PreconditionOf(const v1::Node& node);
v1::Precondition PreconditionOf(const v1::Group& group);
v1::Precondition PreconditionOf(const v1::Tenant& tenant);
v1::Precondition PreconditionOf(const v1::Pool& pool);
v1::Precondition PreconditionOf(const v1::DisruptionBudget& budget);
v1::Precondition PreconditionOf(const v1::TenantLimits& limits);
v1::Precondition PreconditionOf(const v1::GetSettingsResponse& settings);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_PRECONDITIONS_H_
