#include "rpc/net/listening.h"

#include <glog/logging.h>
#include <netdb.h>

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/net/host_port.h"
#include "rpc/net/socket_address.h"

namespace blixard::rpc {
namespace {

// A name that somebody mapped to loopback may be meant for others as well; these are not.
bool MeansWhatItSays(const std::string& address, const std::string& host) {
  return IsLocalhost(host) || FindAddresses(address, AI_NUMERICHOST).ok();
}

bool IsOnAnotherHost(const std::string& address, const std::string& host) {
  const absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  return parsed.ok() && parsed->host != host;
}

// One socket for both families; where there is no IPv6, one for the other.
absl::StatusOr<std::vector<TcpSocket>> ListenEverywhere(uint16_t number, TcpSocket::Port port) {
  absl::StatusOr<TcpSocket> socket;
  for (const char* host : {"::", "0.0.0.0"}) {
    const std::string address = ToString(HostPort{.host = host, .port = number});
    socket = TcpSocket::Listen(FindAddresses(address, AI_NUMERICHOST)->front(), port);
    if (socket.ok()) break;
  }
  if (!socket.ok()) return socket.status();
  std::vector<TcpSocket> listening;
  listening.push_back(*std::move(socket));
  return listening;
}

}  // namespace

std::string WhereToListen(const std::string& address,
                          const std::map<raft::ReplicaId, std::string>& replicas,
                          const NameLookup::Find& find) {
  const absl::StatusOr<HostPort> own = ParseHostPort(address);
  if (!own.ok() || MeansWhatItSays(address, own->host)) return address;
  const NameLookup::Answer found = find(address);
  if (!found.ok() || !std::all_of(found->begin(), found->end(), IsLoopback)) return address;
  const std::string leads_to =
      absl::StrCat(address, " resolves to ", ToString(found->front()), " on this machine");
  if (std::none_of(replicas.begin(), replicas.end(),
                   [&](const auto& one) { return IsOnAnotherHost(one.second, own->host); })) {
    LOG(WARNING) << leads_to << ", which other machines cannot reach";
    return address;
  }
  const std::string everywhere = ToString(HostPort{.host = "::", .port = own->port});
  LOG(WARNING) << leads_to
               << ", which peers cannot reach; listening on all interfaces instead: " << everywhere;
  return everywhere;
}

bool IsOnLoopbackOnly(const std::string& address) {
  const absl::StatusOr<std::vector<SocketAddress>> found = FindAddresses(address, AI_PASSIVE);
  return found.ok() && std::all_of(found->begin(), found->end(), IsLoopback);
}

absl::Status CheckPlaintextListener(const std::string& address) {
  const absl::StatusOr<std::vector<SocketAddress>> found = FindAddresses(address, AI_PASSIVE);
  if (!found.ok() || std::ranges::all_of(*found, IsLoopback)) return found.status();
  return absl::InvalidArgumentError(absl::StrCat(
      "cannot listen on ", address,
      " without TLS, because any process that can connect could act as a replica; use TLS, or set "
      "trusted_network if only replicas can reach it"));
}

absl::StatusOr<std::vector<TcpSocket>> ListenOnAll(const std::string& address,
                                                   TcpSocket::Port port) {
  const absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  if (parsed.ok() && (parsed->host == "0.0.0.0" || parsed->host == "::")) {
    return ListenEverywhere(parsed->port, port);
  }
  const absl::StatusOr<std::vector<SocketAddress>> found = FindAddresses(address, AI_PASSIVE);
  if (!found.ok()) return found.status();
  std::vector<TcpSocket> listening;
  absl::Status failed;
  for (const SocketAddress& own : *found) {
    absl::StatusOr<TcpSocket> socket = TcpSocket::Listen(own, port);
    if (socket.ok()) {
      listening.push_back(*std::move(socket));
    } else {
      failed.Update(socket.status());
    }
  }
  if (listening.empty()) return failed;
  LOG_IF(WARNING, !failed.ok()) << address
                                << ": cannot listen on some of its addresses: " << failed;
  return listening;
}

}  // namespace blixard::rpc
