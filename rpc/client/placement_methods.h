// The table of the placement service's unary writes. Not public API.
//
// A row names a method of placement.proto, whose messages are NAMERequest and NAMEResponse. It
// gives the method its handler, role, audit records, metrics, forwarding and PlacementClient::Ask,
// and declares the Convert and FillResponse that rpc/service/change_requests.cc must define.
#ifndef BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_
#define BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_

// clang-format off

// Writes that require the role operator.
#define BLIXARD_OPERATOR_WRITES(row) \
  row(RegisterNode)                  \
  row(RemoveNode)                    \
  row(UpdateNode)                    \
  row(SetGroup)                      \
  row(SetQuota)

// Writes that a tenant may also call, if the request's `tenant` field names that tenant.
#define BLIXARD_TENANT_WRITES(row) \
  row(CreateVm)                    \
  row(DeleteVm)                    \
  row(UpdateVm)

// clang-format on

#define BLIXARD_UNARY_WRITES(row) BLIXARD_OPERATOR_WRITES(row) BLIXARD_TENANT_WRITES(row)

#endif  // BLIXARD_RPC_CLIENT_PLACEMENT_METHODS_H_
