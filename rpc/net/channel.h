// How our clients of gRPC connect: every option stands here, with its reason.
#ifndef BLIXARD_RPC_NET_CHANNEL_H_
#define BLIXARD_RPC_NET_CHANNEL_H_

#include <memory>
#include <string>
#include <vector>

#include "rpc/net/socket_address.h"
#include "rpc/net/tls.h"

namespace grpc {
class Channel;
}  // namespace grpc

namespace blixard::rpc {

// gRPC would by itself go through the proxy that http_proxy names, which companies set for the web
// and which leads to no replica.
enum class Proxy {
  kNever,         // between peers
  kIfAskedByGrpc  // only where the variable grpc_proxy, which nobody but gRPC reads, names one
};

bool UsesProxy(Proxy proxy);

// To "host:port" (ParseHostPort). Connects lazily; a connection of its own even where other
// channels go to the same address. For a name, use ReplicaChannel, which supplies `resolved`. The
// certificate is still checked against the name.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           Proxy proxy = Proxy::kIfAskedByGrpc,
                                           const TlsFiles& tls = {},
                                           const std::vector<SocketAddress>& resolved = {});

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_CHANNEL_H_
