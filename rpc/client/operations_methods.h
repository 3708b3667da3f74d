// The tables of the methods in operations.proto. Not public API.
//
// A row gives a method its handler, role and OperationsClient::Ask. Its second column says whether
// a tenant may call it with its own name in the request's `tenant` field.
#ifndef BLIXARD_RPC_CLIENT_OPERATIONS_METHODS_H_
#define BLIXARD_RPC_CLIENT_OPERATIONS_METHODS_H_

// clang-format off
// These return an OperationResponse, and are forwarded and audited.
#define BLIXARD_OPERATION_WRITES(row) \
  row(SubmitVms, true)                \
  row(SetVmState, true)               \
  row(SetVmOptions, true)             \
  row(CancelOperation, true)          \
  row(SubmitGuests, true)             \
  row(SetGuestOptions, true)          \
  row(RestartVm, true)                \
  row(ReleaseDisks, true)             \
  row(ForgetDisks, true)              \
  row(SetVmTemplate, false)           \
  row(UnblockVm, false)               \
  row(MigrateVm, false)               \
  row(ConfirmStep, false)             \
  row(DrainNode, false)               \
  row(FenceNode, false)               \
  row(UnfenceNode, false)             \
  row(ReserveCapacity, false)         \
  row(ApplyPlan, false)               \
  row(UpdateSettings, false)          \
  row(SetDisruptionBudget, false)     \
  row(SetTenantLimits, false)         \
  row(DrainNodes, false)              \
  row(FenceNodes, false)              \
  row(PauseFencing, false)            \
  row(ReleaseRestoredRequests, false) \
  row(AdoptGuest, false)              \
  row(RebindNode, false)              \
  row(InheritOwners, false)           \
  row(SetPool, false)                 \
  row(DeletePool, false)              \
  row(StartMaintenance, false)        \
  row(PauseMaintenance, false)        \
  row(ConfirmMaintenance, false)      \
  row(SetCpuFeatures, false)

#define BLIXARD_OPERATION_READS(row) \
  row(GetOperation, true)            \
  row(ListOperations, true)          \
  row(ListEvents, true)              \
  row(ListPendingVms, true)          \
  row(ListDisks, true)               \
  row(ListSteps, false)              \
  row(GetSettings, false)            \
  row(GetHeartbeat, false)           \
  row(ListPolicies, false)           \
  row(ListPools, false)

// Reads of the leader's memory.
#define BLIXARD_LOAD_READS(row) \
  row(ListVmLoads, true)        \
  row(ListNodeLoads, false)     \
  row(GetBalancer, false)

// Reads that take long, because they scan the state or plan on a copy of it.
#define BLIXARD_OPERATION_PLANS(row) \
  row(PlanRebalance, false)          \
  row(ListProblems, false)           \
  row(CheckCapacity, false)
// clang-format on

#endif  // BLIXARD_RPC_CLIENT_OPERATIONS_METHODS_H_
