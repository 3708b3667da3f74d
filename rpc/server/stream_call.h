// Server-streaming and bidirectional calls.
#ifndef BLIXARD_RPC_SERVER_STREAM_CALL_H_
#define BLIXARD_RPC_SERVER_STREAM_CALL_H_

#include <google/protobuf/message.h>

#include <memory>

#include "rpc/server/call.h"
#include "rpc/server/handler.h"
#include "rpc/server/method.h"

namespace blixard::rpc {

// Turns the state changes of a call into the events of a StreamHandler.
class StreamCall final : public Call {
 public:
  // `method` outlives the call.
  explicit StreamCall(const StreamMethod& method) : Call(method.kind), method_(method) {}

 private:
  void React() override;
  void Release() override { delete this; }
  void StartHandler();
  void NotifyHandler();
  void CompleteRead();

  const StreamMethod& method_;
  std::unique_ptr<google::protobuf::Message> request_;  // of a server-streaming call
  bool has_started_ = false;
  StreamHandler* handler_ = nullptr;  // stays null if the method rejects the call
  bool has_notified_cancel_ = false;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_STREAM_CALL_H_
