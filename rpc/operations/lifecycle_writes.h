// Converts the writes of operations.proto to requests of the replicated scheduler.
#ifndef BLIXARD_RPC_OPERATIONS_LIFECYCLE_WRITES_H_
#define BLIXARD_RPC_OPERATIONS_LIFECYCLE_WRITES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/client/operations_methods.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/service/write_head.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/manifest_owner.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {

struct LifecycleWrite {
  absl::string_view name = "cluster";  // of the VM or node, if there is one
  absl::string_view tenant{};
  scheduler::stored::LifecycleRequest command{};
};

// `write` points into `message`. These check only what the conversion would lose; the leader
// validates the rest.
#define BLIXARD_DECLARE_WRITE(name, ...) \
  absl::Status Translate(const v1::name##Request& message, LifecycleWrite& write);
BLIXARD_OPERATION_WRITES(BLIXARD_DECLARE_WRITE)
BLIXARD_DECLARE_WRITE(JoinNode, false)
BLIXARD_DECLARE_WRITE(ReportGuests, false)
#undef BLIXARD_DECLARE_WRITE

// The result points into `message` and `body`. `write` has what the leader adds to the message.
template <class Message>
absl::StatusOr<scheduler::Request> ToLifecycleRequest(const Message& message, std::string& body,
                                                      LifecycleWrite write = {}) {
  if constexpr (requires { message.manifest(); }) {
    if (absl::Status valid = scheduler::ValidateOwner(message.manifest()); !valid.ok())
      return valid;
    write.command.set_manifest(message.manifest());
  }
  if (absl::Status valid = Translate(message, write); !valid.ok()) return valid;
  body = write.command.SerializeAsString();
  scheduler::Request request = HeadOf(scheduler::RequestOp::kLifecycle, message);
  request.name = write.name;
  request.tenant = scheduler::TenantKey(write.tenant);
  request.body = body;
  AddPreconditions(message, body, request);
  return request;
}

absl::Status TranslateFallback(v1::EvictionStrategy fallback, LifecycleWrite& write);

// Returns "consolidate", "defragment", "balance" or "load", or kInvalidArgument.
absl::StatusOr<absl::string_view> NameOfGoal(v1::RebalanceGoal goal);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_LIFECYCLE_WRITES_H_
