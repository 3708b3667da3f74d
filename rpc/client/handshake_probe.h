// Finds out whether a connection fails because of the client's TLS settings. gRPC reports most such
// failures as "Socket closed", just as it reports a replica that is overloaded or shutting down.
#ifndef BLIXARD_RPC_CLIENT_HANDSHAKE_PROBE_H_
#define BLIXARD_RPC_CLIENT_HANDSHAKE_PROBE_H_

#include <atomic>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

// Starts the message of every error that blames the TLS settings.
inline constexpr char kHandshakeErrorPrefix[] = "TLS handshake failed: ";

// Whether gRPC's error message says that the name was resolved, but no connection came about.
bool IsConnectError(absl::string_view message);

// Makes a handshake of its own with `address`, and sends no call or token. Returns what is wrong
// and which flags to check, or an empty string without proof of a mismatch. Blocks for the name
// lookup and a few seconds at most; `stop` cuts the latter short.
std::string ProbeHandshake(const std::string& address, const TlsFiles& tls,
                           const std::atomic<bool>& stop);

// Returns `error`, or the result of ProbeHandshake if that explains it. May block likewise.
absl::Status ExplainConnectError(const absl::Status& error, const std::string& address,
                                 const TlsFiles& tls);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_HANDSHAKE_PROBE_H_
