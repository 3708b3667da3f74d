// Type-erased descriptions of gRPC methods. ServiceMethods builds them from member functions.
#ifndef BLIXARD_RPC_SERVER_METHOD_H_
#define BLIXARD_RPC_SERVER_METHOD_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_counts.h"
#include "rpc/server/handler.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

class Call;

enum class CallKind {
  kUnary,
  kServerStream,
  kBidiStream,
  // A bidirectional stream between replicas. It skips admission and has its own memory budget. As
  // the first call of a connection, it moves that to the peer thread, where no client can delay it.
  kPeerStream,
  // A stream of forwarded unary calls (carrier_call.h). They are admitted instead of the stream.
  kCarrier
};

struct UnaryMethod {
  const google::protobuf::Message* request;   // prototype
  const google::protobuf::Message* response;  // prototype
  std::function<void(ServerCall&, const google::protobuf::Message&, google::protobuf::Message&)>
      handler;
};

struct StreamMethod {
  CallKind kind;
  const google::protobuf::Message* request;  // prototype; null unless kServerStream
  std::function<StreamHandler*(ServerStream&, const google::protobuf::Message*)> handler;
};

// Replaces the origin and the headers of a call with those of the call that it carries.
using TunnelMethod = std::function<grpc::Status(std::shared_ptr<const CallOrigin>&, RequestHead&)>;

struct CarrierMethod {
  uint64_t cluster_id = 0;  // both for the hello
  uint64_t replica_id = 0;
  // Decodes BatchedCall.caller into `client`, which holds an earlier result, and adds to `head`.
  std::function<grpc::Status(absl::string_view caller, const CallOrigin& follower,
                             CallOrigin& client, RequestHead& head)>
      unwrap;
};

// Exactly one of the two functions is set.
struct Method {
  std::string path;  // "/blixard.v1.Placement/GetVm"
  std::function<Call*()> make_call = nullptr;
  TunnelMethod unwrap = nullptr;
  CallKind kind = CallKind::kUnary;
  std::shared_ptr<CallCounter> counter = std::make_shared<CallCounter>();
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_METHOD_H_
