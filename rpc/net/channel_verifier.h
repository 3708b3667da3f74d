// Server certificate verification for gRPC channels. gRPC's built-in verification accepts only a
// root as the trust anchor, and cannot tell a replica from a client under the same root.
#ifndef BLIXARD_RPC_NET_CHANNEL_VERIFIER_H_
#define BLIXARD_RPC_NET_CHANNEL_VERIFIER_H_

#include <grpcpp/security/tls_credentials_options.h>

#include <functional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Takes the server's chain in PEM, leaf first. Runs on a gRPC thread, once for each handshake.
using ChainCheck = std::function<absl::Status(absl::string_view chain)>;

// Replaces gRPC's chain verification by `check`. gRPC still verifies the host name. No call or
// token is sent on a connection until both have passed.
void VerifyServersWith(ChainCheck check, grpc::experimental::TlsChannelCredentialsOptions& options);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_CHANNEL_VERIFIER_H_
