// What the owner of a server has to say about its calls.
#ifndef BLIXARD_RPC_SERVER_CALL_HOOKS_H_
#define BLIXARD_RPC_SERVER_CALL_HOOKS_H_

#include <grpcpp/support/status.h>

#include <functional>
#include <memory>

#include "rpc/server/call_context.h"
#include "rpc/server/call_observer.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

// Each may be null. Called by all threads of the server.
struct CallHooks {
  // Asked about each call over TLS; null: they may call everything.
  std::function<grpc::Status(const CallOrigin&, const RequestHead&)> check_access = nullptr;
  // Called once a second for each open stream over TLS. An error ends the stream.
  std::function<grpc::Status(const CallContext&)> recheck_access = nullptr;
  // May return null. The context outlives the observer.
  std::function<std::unique_ptr<CallObserver>(CallContext&)> make_observer = nullptr;
  // Before and after a thread takes requests, as many as have come: for services that do better
  // with many at once (raft::Replica::Gather).
  std::function<void()> before_requests = nullptr;
  std::function<void()> after_requests = nullptr;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_HOOKS_H_
