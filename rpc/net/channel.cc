#include "rpc/net/channel.h"

#include <grpcpp/grpcpp.h>

#include <cstdlib>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/net/host_port.h"

namespace blixard::rpc {
namespace {

// A name is looked up, whatever it is called: "unix:1" would else be a file. The address may come
// from an old log; what is none fails as a channel that reaches nobody.
std::string Target(const std::string& address) {
  const absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  if (!parsed.ok()) return address;
  return absl::StrCat("dns:///", absl::StrReplaceAll(ToString(*parsed), {{"%", "%25"}}));
}

void SetConnecting(grpc::ChannelArguments& arguments) {
  // A replica that was away is wanted back at once: gRPC would wait up to two minutes.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  // What its name does not say: the time that one attempt to connect may take. It takes three round
  // trips, and a second more when the first packet is lost.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 3'000);
}

void SetNameLookup(grpc::ChannelArguments& arguments) {
  // A replica may come back at another address: gRPC would believe the old one for 30 s.
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 500);
  // Three name servers have their turn, 5 s each; gRPC would wait for two minutes.
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, 15'000);
  // Names lead to addresses only: no further question for settings of gRPC.
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
}

void SetKeepalive(grpc::ChannelArguments& arguments) {
  // A replica whose machine vanished without a word is noticed after these.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5'000);
}

}  // namespace

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, Proxy proxy,
                                           const TlsFiles& tls) {
  grpc::ChannelArguments arguments;
  const bool asked = proxy == Proxy::kIfAskedByGrpc && std::getenv("grpc_proxy") != nullptr;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, asked ? 1 : 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // retries are ours: they carry the request id
  SetConnecting(arguments);
  SetNameLookup(arguments);
  SetKeepalive(arguments);
  return grpc::CreateCustomChannel(Target(address), ChannelCredentials(tls), arguments);
}

}  // namespace blixard::rpc
