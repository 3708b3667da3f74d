// What the owner of a server has to say about its calls.
#ifndef BLIXARD_RPC_SERVER_CALL_HOOKS_H_
#define BLIXARD_RPC_SERVER_CALL_HOOKS_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "rpc/server/call_context.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

// Observes the messages and the status of one call, e.g. for the audit log.
// Called on the server thread of the call.
class CallObserver {
 public:
  virtual ~CallObserver() = default;
  virtual void OnRequest(const google::protobuf::Message& request) = 0;
  // Not called for server-streaming methods, whose responses are bulk data.
  virtual void OnResponse(const google::protobuf::Message& response) = 0;
  virtual void OnEnd(const grpc::Status& status) = 0;
};

// Whose slot a connection occupies (connection_slots.h).
enum class ConnectionClass : uint8_t { kClient, kUnidentified, kOperator, kPeer };

// Each may be null. Called by all threads of the server.
struct CallHooks {
  // Asked about each call over TLS; null: they may call everything.
  std::function<grpc::Status(const CallOrigin&, const RequestHead&)> check_access = nullptr;
  // Called once a second for each open stream over TLS. An error ends the stream.
  std::function<grpc::Status(const CallContext&)> recheck_access = nullptr;
  // Returns kClient, kOperator or kPeer, for each call on a reserved connection. Null: kClient.
  std::function<ConnectionClass(const CallOrigin&, const RequestHead&)> classify = nullptr;
  // Called for each call but streams of peers, before its request is read and before make_observer.
  // An error ends the call.
  std::function<grpc::Status(CallContext&)> admit = nullptr;
  // Whether a call may change state, and so must not fail with BUSY once its handler has a request.
  // Null: none does.
  std::function<bool(const RequestHead&)> is_write = nullptr;
  // For how long a unary call that its handler has failed with this status may be held, and the
  // handler run again. Zero: the client gets the status now.
  std::function<std::chrono::nanoseconds(const CallContext&, const grpc::Status&)> hold_limit =
      nullptr;
  // May return null. The context outlives the observer.
  std::function<std::unique_ptr<CallObserver>(CallContext&)> make_observer = nullptr;
  // Before and after a thread takes requests, as many as have come: for services that do better
  // with many at once (raft::Replica::Gather).
  std::function<void()> before_requests = nullptr;
  std::function<void()> after_requests = nullptr;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_HOOKS_H_
