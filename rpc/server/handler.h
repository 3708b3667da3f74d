// The interface between GrpcServer and the handlers of its methods.
#ifndef BLIXARD_RPC_SERVER_HANDLER_H_
#define BLIXARD_RPC_SERVER_HANDLER_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include "rpc/server/call_context.h"

namespace blixard::rpc {

// A call as its handler sees it. Thread-safe, and no method blocks or calls back into the handler.
class ServerCall {
 public:
  virtual ~ServerCall() = default;

  virtual CallContext& context() = 0;

  // The handler calls this exactly once, also for a cancelled call. A unary call sends its response
  // if `status` is OK. The call, its context and its messages are valid until then.
  virtual void Finish(grpc::Status status) = 0;
};

// A streaming call. At most one read and one write may be in flight, and none starts after Finish.
// Valid until StreamHandler::OnDone.
class ServerStream : public ServerCall {
 public:
  // `message` must stay valid and unchanged until OnReadDone or OnWriteDone.
  virtual void StartRead(google::protobuf::Message& message) = 0;
  virtual void StartWrite(const google::protobuf::Message& message) = 0;
};

// Receives the events of one stream, one at a time, on a server thread. Must not block.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;

  // `ok` is false if the client has half-closed the stream or the call is cancelled.
  virtual void OnReadDone(bool /*ok*/) {}
  // `ok` is false if the call is cancelled.
  virtual void OnWriteDone(bool /*ok*/) {}
  // See CallContext::is_cancelled. May race with the handler's own Finish.
  virtual void OnCancel() {}
  // The last event, after Finish. The handler may delete itself.
  virtual void OnDone() = 0;
};

// Finishes `stream` without a handler: `return Reject(stream, status);`.
inline StreamHandler* Reject(ServerStream& stream, const grpc::Status& status) {
  stream.Finish(status);
  return nullptr;
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_HANDLER_H_
