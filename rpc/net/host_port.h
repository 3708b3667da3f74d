// The one reader of addresses, whether they stand in a flag, a file, an answer or the log.
#ifndef BLIXARD_RPC_NET_HOST_PORT_H_
#define BLIXARD_RPC_NET_HOST_PORT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

struct HostPort {
  std::string host;   // a name in lower case, or digits; IPv6 without its brackets
  uint16_t port = 0;  // 0: the system chooses one, for who listens
  bool operator==(const HostPort&) const = default;
};

// "host:port", "[IPv6]:port", and both behind "http://". kInvalidArgument quotes anything else:
// letters outside ASCII, blanks, IPv6 without brackets, https://, unix:...
absl::StatusOr<HostPort> ParseHostPort(absl::string_view text);

// "host:port" or "[IPv6]:port": the same text for every way to write one address.
std::string ToString(const HostPort& address);

// `address` as ToString writes it; unchanged when it is none.
std::string UsualForm(const std::string& address);

// Whether no name server has a say in where `host` leads: to the machine itself (RFC 6761, 6.3).
bool IsLocalhost(absl::string_view host);

// Whether both lead to one place, as far as that is known without looking a name up: localhost is
// 127.0.0.1, and [::1] as well.
bool AreOnePlace(const std::string& a, const std::string& b);

// OK for an address with a port from 1 to 65535; else kInvalidArgument that begins with `field`.
absl::Status CheckHostPort(absl::string_view field, absl::string_view address);

// The same for one at which others are to reach somebody: 0.0.0.0 and [::] are none.
absl::Status CheckReachable(absl::string_view field, absl::string_view address);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_HOST_PORT_H_
