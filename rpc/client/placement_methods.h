// The tables of the placement service's unary methods. Not public API.
//
// A row names a method of placement.proto, whose messages are NAMERequest and NAMEResponse. It
// gives a write its handler, role, audit records, metrics, forwarding and PlacementClient::Ask,
// and declares the Convert and FillResponse of rpc/service/change_requests.h.
#ifndef BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_
#define BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_

// clang-format off

// Writes that require the role operator.
#define BLIXARD_OPERATOR_WRITES(row) \
  row(RegisterNode)                  \
  row(RemoveNode)                    \
  row(UpdateNode)                    \
  row(SetGroup)                      \
  row(SetQuota)                      \
  row(PatchNode)                     \
  row(PatchTenant)

// Writes that a tenant may also call, if the request's `tenant` field names that tenant.
#define BLIXARD_TENANT_WRITES(row) \
  row(CreateVm)                    \
  row(DeleteVm)                    \
  row(UpdateVm)                    \
  row(PatchVm)                     \
  row(CreateGroup)                 \
  row(DeleteGroup)                 \
  row(PatchGroup)

// Reads of the applied state. Each has a CheckRead, an AnswerRead and a role in access.cc.
#define BLIXARD_STATE_READS(row) \
  row(GetVm)                     \
  row(ListVms)                   \
  row(GetNode)                   \
  row(ListNodes)                 \
  row(ListGroups)                \
  row(ListViolations)            \
  row(GetTenant)                 \
  row(ListTenants)               \
  row(GetFeatureLevel)

// Reads that run the scheduler on a copy of the state.
#define BLIXARD_WHAT_IF_QUERIES(row) row(ExplainVm) row(TryVms) row(CountVms)

// clang-format on

#define BLIXARD_UNARY_WRITES(row) BLIXARD_OPERATOR_WRITES(row) BLIXARD_TENANT_WRITES(row)

#endif  // BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_
