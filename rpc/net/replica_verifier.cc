#include "rpc/net/replica_verifier.h"

#include <functional>
#include <utility>

namespace blixard::rpc {
namespace {

// Only certificates without a role get here, which normally means one for each peer.
constexpr size_t kMaxResults = 128;
// A result depends on the time, since a CA may expire or become valid.
constexpr auto kResultLifetime = std::chrono::seconds(30);

absl::StatusOr<TrustStore> LoadPeerAuthorities(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadCaBundle(path);
  if (!pem.ok()) return pem.status();
  return TrustStore::Parse(*pem);
}

}  // namespace

ReplicaVerifier::ReplicaVerifier(const std::string& peer_ca_path)
    : file_(WatchedFile<TrustStore>::OpenTogether(
          {peer_ca_path}, std::bind_front(LoadPeerAuthorities, peer_ca_path))) {}

absl::Status ReplicaVerifier::Verify(const ShownCertificate& certificate) {
  if (!file_.ok()) return absl::UnauthenticatedError("tls-peer-ca could not be loaded");
  const std::lock_guard lock(mutex_);
  std::shared_ptr<const TrustStore> store = (*file_)->Get();
  const auto now = std::chrono::steady_clock::now();
  if (store != store_ || now >= clear_at_ || results_.size() >= kMaxResults) {
    results_.clear();
    store_ = std::move(store);
    clear_at_ = now + kResultLifetime;
  }
  const auto key = std::tie(certificate.chain, certificate.local_certificate);
  if (const auto found = results_.find(key); found != results_.end()) return found->second;
  return results_[key] = store_->VerifyReplica(certificate.chain, certificate.local_certificate);
}

}  // namespace blixard::rpc
