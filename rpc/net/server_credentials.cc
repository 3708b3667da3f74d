#include "rpc/net/server_credentials.h"

#include <utility>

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
  auto peer_context = TlsContext::Open(tls.ToPeers(), TlsContext::Use::kPeer);
  if (!peer_context.ok()) return peer_context.status();
  internal::PinChannelCredentials(tls.ToPeers());
  std::unique_ptr<ServerCredentials> credentials(new ServerCredentials());
  credentials->context_ = *std::move(context);
  credentials->peer_context_ = *std::move(peer_context);
  return credentials;
}

CertificatesInUse ServerCredentials::InUse() const {
  return {.chain = context_->ChainInUse(),
          .authorities = context_->AuthoritiesInUse(),
          .peer_authorities = peer_context_->AuthoritiesInUse()};
}

}  // namespace blixard::rpc
