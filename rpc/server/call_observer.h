// Observes the messages and the status of one call, e.g. for the audit log.
#ifndef BLIXARD_RPC_SERVER_CALL_OBSERVER_H_
#define BLIXARD_RPC_SERVER_CALL_OBSERVER_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

namespace blixard::rpc {

// Called on the server thread of the call.
class CallObserver {
 public:
  virtual ~CallObserver() = default;
  virtual void OnRequest(const google::protobuf::Message& request) = 0;
  // Not called for server-streaming methods, whose responses are bulk data.
  virtual void OnResponse(const google::protobuf::Message& response) = 0;
  virtual void OnEnd(const grpc::Status& status) = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_OBSERVER_H_
