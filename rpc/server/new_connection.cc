#include "rpc/server/new_connection.h"

#include <sys/socket.h>

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {
namespace {

// "ipv4:10.0.0.1:4242", also where one socket listens for IPv4 and IPv6.
std::string AddressOf(const TcpSocket& socket) {
  constexpr absl::string_view kMapped = "[::ffff:";
  SocketAddress address;
  address.length = sizeof(address.storage);
  getpeername(socket.fd(), address.get(), &address.length);
  std::string text = ToString(address);
  if (absl::StartsWith(text, kMapped) && absl::StrContains(text, '.')) {
    text = absl::StrReplaceAll(text, {{kMapped, ""}, {"]", ""}});
  }
  return absl::StrCat(absl::StartsWith(text, "[") ? "ipv6:" : "ipv4:", text);
}

CallOrigin OriginOf(const TcpSocket& socket) {
  const std::string address = AddressOf(socket);
  return {.address = address, .host = address.substr(0, address.rfind(':'))};
}

}  // namespace

NewConnection::NewConnection(std::unique_ptr<ConnectionSlots::Slot> accepted)
    : slot(std::move(accepted)), origin(OriginOf(slot->socket())) {}

}  // namespace blixard::rpc
