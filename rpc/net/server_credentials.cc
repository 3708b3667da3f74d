#include "rpc/net/server_credentials.h"

#include <utility>

#include "rpc/net/trust_watch.h"

namespace blixard::rpc {

FileErrors ReloadCredentials(const ServerTls& tls, FileWatch::Reload reload) {
  if (tls.mode == TlsMode::kOff) return {};
  return FileWatch::CheckAll(
      {tls.files.authority, tls.files.certificate, tls.files.crl, tls.peer_authority, tls.tokens},
      reload);
}

absl::StatusOr<std::unique_ptr<ServerCredentials>> ServerCredentials::Open(const ServerTls& tls) {
  auto context = TlsContext::Open(tls.files, TlsContext::Use::kGrpc);
  if (!context.ok()) return context.status();
  auto peer_trust = TrustWatch::Open({.authority = tls.peer_authority});
  if (!peer_trust.ok()) return peer_trust.status();
  std::unique_ptr<ServerCredentials> credentials(new ServerCredentials());
  credentials->context_ = *std::move(context);
  credentials->peer_trust_ = *std::move(peer_trust);
  return credentials;
}

CertificatesInUse ServerCredentials::InUse() const {
  return {.chain = context_->ChainInUse(),
          .authorities = context_->AuthoritiesInUse(),
          .peer_authorities = peer_trust_->authorities()->pem};
}

}  // namespace blixard::rpc
