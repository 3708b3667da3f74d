// The configuration that all connections of a server share, and the routing of calls to methods.
#ifndef BLIXARD_RPC_SERVER_CALL_RULES_H_
#define BLIXARD_RPC_SERVER_CALL_RULES_H_

#include <grpcpp/support/status.h>

#include <memory>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/connection_timeouts.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/memory_budget.h"
#include "rpc/server/method.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

struct CallRules {
  LoadMeter& load;
  absl::flat_hash_map<std::string, const Method*> methods = {};  // by path
  CallHooks hooks = {};
  ConnectionTimeouts timeouts = {};
  // Separate budgets, so that clients cannot starve peers, and anonymous callers cannot starve
  // clients.
  mutable MemoryBudget client_memory = {};
  mutable MemoryBudget peer_memory = {.limits = kPeerMemoryLimits};
  mutable MemoryBudget anonymous_memory = {.limits = kAnonymousMemoryLimits};
  mutable CallCounter unknown_methods = {};  // one for all, so that clients cannot add labels
};

struct Route {
  const Method* method = nullptr;  // null: the call is rejected with `status`
  grpc::Status status = {};
};

// Whether the call is an authorized peer stream. `head` needs only its path. Thread-safe.
bool IsPeerStream(const CallRules& rules, const CallOrigin& origin, const RequestHead& head);

// Validates the headers, finds the method and authorizes the caller. Thread-safe.
Route FindAndAuthorize(const CallRules& rules, const CallOrigin& origin, const RequestHead& head);

// Likewise, but for a call through a tunnel, `origin` and `head` become those of the inner call.
// Thread-safe.
Route RouteCall(const CallRules& rules, std::shared_ptr<const CallOrigin>& origin,
                RequestHead& head);

// Whether `account` has room for another call. If not, the load meter is told. Thread-safe.
bool HasRoomForCall(const CallRules& rules, const MemoryAccount& account);

// Counts a call that ended before it had a Call. Thread-safe.
void CountRejection(const CallRules& rules, const RequestHead& head, const grpc::Status& status);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_RULES_H_
