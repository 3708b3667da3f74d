// The methods of one service, as GrpcServer takes them.
#ifndef BLIXARD_RPC_SERVER_SERVICE_METHODS_H_
#define BLIXARD_RPC_SERVER_SERVICE_METHODS_H_

#include <google/protobuf/message.h>

#include <string>
#include <type_traits>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/server/handler.h"
#include "rpc/server/method.h"

namespace blixard::rpc {

// Handlers are member functions of an `owner` that outlives the server. They run on a server thread
// and must not block. handler.h has their contract.
class ServiceMethods {
 public:
  // `service` is the full name, e.g. v1::Placement::service_full_name().
  explicit ServiceMethods(absl::string_view service) : service_(service) {}

  // A unary method. With a `pool_name`, calls and their messages come from a pool of that name and
  // allocate nothing in steady state.
  template <class Owner, class Request, class Response>
  void Add(absl::string_view name, std::type_identity_t<Owner>& owner,
           void (Owner::*handler)(ServerCall&, const Request&, Response&),
           absl::string_view pool_name = {}) {
    const auto run = [&owner, handler](ServerCall& call, const Message& request,
                                       Message& response) {
      (owner.*handler)(call, static_cast<const Request&>(request),
                       static_cast<Response&>(response));
    };
    AddUnary(name, {&Request::default_instance(), &Response::default_instance(), run}, pool_name);
  }

  // A server-streaming method.
  template <class Owner, class Request>
  void Add(absl::string_view name, std::type_identity_t<Owner>& owner,
           StreamHandler* (Owner::*handler)(ServerStream&, const Request&)) {
    const auto run = [&owner, handler](ServerStream& stream, const Message* request) {
      return (owner.*handler)(stream, static_cast<const Request&>(*request));
    };
    AddStream(name, {CallKind::kServerStream, &Request::default_instance(), run});
  }

  // A client-streaming or bidirectional method. `kind` is kBidiStream or kPeerStream.
  template <class Owner>
  void Add(absl::string_view name, std::type_identity_t<Owner>& owner,
           StreamHandler* (Owner::*handler)(ServerStream&), CallKind kind = CallKind::kBidiStream) {
    const auto run = [&owner, handler](ServerStream& stream, const Message*) {
      return (owner.*handler)(stream);
    };
    AddStream(name, {kind, nullptr, run});
  }

  // A method that carries a call to another method. The server authorizes both calls.
  void AddTunnel(absl::string_view name, TunnelMethod unwrap);
  // Likewise for a stream of unary calls.
  void AddCarrier(absl::string_view name, CarrierMethod method);

  const std::string& service() const { return service_; }
  const std::vector<Method>& all() const { return all_; }

 private:
  using Message = google::protobuf::Message;

  void AddUnary(absl::string_view name, UnaryMethod method, absl::string_view pool_name);
  void AddStream(absl::string_view name, StreamMethod method);
  Method& AddPath(absl::string_view name);

  std::string service_;
  std::vector<Method> all_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_SERVICE_METHODS_H_
