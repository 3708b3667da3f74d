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
#include "rpc/server/memory_budget.h"
#include "rpc/server/method.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

struct CallRules {
  absl::flat_hash_map<std::string, const Method*> methods;  // by path
  CallHooks hooks;
  ConnectionTimeouts timeouts;
  mutable MemoryBudget memory;
};

struct Route {
  const Method* method = nullptr;  // null: the call is rejected with `status`
  grpc::Status status = {};
};

// Validates the headers, finds the method and authorizes the caller. For a call through a tunnel,
// `origin` and `head` become those of the inner call. Thread-safe.
Route RouteCall(const CallRules& rules, std::shared_ptr<const CallOrigin>& origin,
                RequestHead& head);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_RULES_H_
