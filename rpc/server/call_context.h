// What a service may know of a call beside its request.
#ifndef BLIXARD_RPC_SERVER_CALL_CONTEXT_H_
#define BLIXARD_RPC_SERVER_CALL_CONTEXT_H_

#include <grpcpp/server_context.h>

#include <string>

#include "absl/strings/string_view.h"
#include "rpc/net/certificates.h"
#include "rpc/server/client_limits.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

// Where a connection comes from.
struct CallOrigin {
  std::string address = {};  // "ipv4:10.0.0.1:4242", as gRPC writes it
  std::string host = {};     // the same without the port: a client may have several connections
  bool is_secured = false;
  ShownCertificate certificate = {};  // of a secured connection
};

// Of calls that come by GrpcServer; services get them as grpc::CallbackServerContext, of which only
// DefaultReactor works here.
class CallContext : public grpc::CallbackServerContext {
 public:
  // Both outlive it.
  CallContext(const CallOrigin& origin, const RequestHead& head) : origin_(origin), head_(head) {}

  const CallOrigin& origin() const { return origin_; }
  const RequestHead& head() const { return head_; }

  ClientLimits::Place place;  // of its client; given back when the call has ended

 private:
  const CallOrigin& origin_;
  const RequestHead& head_;
};

// What a client sent beside its request under that name, in small letters; empty: nothing.
// Whichever server the call came by.
absl::string_view FindHeader(const grpc::CallbackServerContext& call, absl::string_view name);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_CONTEXT_H_
