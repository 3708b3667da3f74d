#include "rpc/net/channel.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <cstdlib>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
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

// A target has one address family, so IPv4 addresses are mapped if the name has both.
std::string Target(const std::vector<SocketAddress>& resolved) {
  const auto is_ipv4 = [](const SocketAddress& each) { return each.storage.ss_family == AF_INET; };
  const bool has_ipv6 = !std::ranges::all_of(resolved, is_ipv4);
  const auto append = [&](std::string* target, const SocketAddress& each) {
    const std::string text = absl::StrReplaceAll(ToString(each), {{"%", "%25"}});
    *target +=
        has_ipv6 && is_ipv4(each) ? "[::ffff:" + absl::StrReplaceAll(text, {{":", "]:"}}) : text;
  };
  return (has_ipv6 ? "ipv6:" : "ipv4:") + absl::StrJoin(resolved, ",", append);
}

void SetConnecting(grpc::ChannelArguments& arguments) {
  // A replica that was away is wanted back at once: gRPC would wait up to two minutes.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  // What its name does not say: the time that one attempt to connect may take. It takes three round
  // trips, and a second more when the first packet is lost.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 3'000);
}

void SetKeepalive(grpc::ChannelArguments& arguments) {
  // A replica whose machine vanished without a word is noticed after these.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5'000);
}

}  // namespace

bool UsesProxy(Proxy proxy) {
  return proxy == Proxy::kIfAskedByGrpc && std::getenv("grpc_proxy") != nullptr;
}

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, Proxy proxy,
                                           const TlsFiles& tls,
                                           const std::vector<SocketAddress>& resolved) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, UsesProxy(proxy) ? 1 : 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // retries are ours: they carry the request id
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  if (!resolved.empty()) arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, UsualForm(address));
  SetConnecting(arguments);
  SetKeepalive(arguments);
  return grpc::CreateCustomChannel(resolved.empty() ? Target(address) : Target(resolved),
                                   ChannelCredentials(tls), arguments);
}

}  // namespace blixard::rpc
