#include "rpc/net/trust_watch.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

// The name and the public key, so that a CA stays the same when its certificate is renewed.
std::string CaKeyOf(const X509* certificate) {
  return absl::StrCat(
      X509_NAME_hash_ex(X509_get_subject_name(certificate), nullptr, nullptr, nullptr), ":",
      BytesOf(X509_get0_pubkey_bitstr(certificate)));
}

absl::StatusOr<CaBundle> LoadCaBundle(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadCaBundle(path);
  if (!pem.ok()) return pem.status();
  CaBundle bundle = {.pem = *pem, .keys = {}};
  for (const X509Ptr& ca : ParseCertificates(*pem)) bundle.keys.insert(CaKeyOf(ca.get()));
  return bundle;
}

}  // namespace

class TrustWatch::Chain final : public VerifiedChain {
 public:
  Chain(std::shared_ptr<const TrustWatch> watch, const STACK_OF(X509) * verified)
      : watch_(std::move(watch)) {
    for (int i = 0; i < sk_X509_num(verified); ++i) {
      ca_keys_.push_back(CaKeyOf(sk_X509_value(verified, i)));
      revocation_keys_.push_back(RevocationKeyOf(sk_X509_value(verified, i)));
    }
  }

  absl::Status Recheck() const override {
    if (IsRevoked()) {
      return absl::UnauthenticatedError(
          absl::StrCat(kChainErrorPrefix, "was revoked; reconnect with a new certificate"));
    }
    const std::shared_ptr<const CaBundle> cas = watch_->cas_->Get();
    if (std::ranges::any_of(ca_keys_,
                            [&](const std::string& key) { return cas->keys.contains(key); })) {
      return absl::OkStatus();
    }
    return absl::UnauthenticatedError(absl::StrCat(
        kChainErrorPrefix, "is from a CA that was removed; reconnect with a new certificate"));
  }

 private:
  bool IsRevoked() const {
    if (watch_->revoked_ == nullptr) return false;
    const std::shared_ptr<const RevocationList> revoked = watch_->revoked_->Get();
    return std::ranges::any_of(revocation_keys_,
                               [&](const std::string& key) { return revoked->Contains(key); });
  }

  const std::shared_ptr<const TrustWatch> watch_;
  std::vector<std::string> ca_keys_;
  std::vector<std::string> revocation_keys_;
};

absl::StatusOr<std::shared_ptr<TrustWatch>> TrustWatch::Open(const TlsFiles& files) {
  std::shared_ptr<TrustWatch> watch(new TrustWatch);
  auto cas = WatchedFile<CaBundle>::OpenTogether({files.authority},
                                                 std::bind_front(LoadCaBundle, files.authority));
  if (!cas.ok()) return cas.status();
  watch->cas_ = *std::move(cas);
  if (files.crl.empty()) return watch;
  auto revoked = WatchedFile<RevocationList>::Open(files.crl, RevocationList::Parse);
  if (!revoked.ok()) return revoked.status();
  watch->revoked_ = *std::move(revoked);
  return watch;
}

std::shared_ptr<const VerifiedChain> TrustWatch::Follow(const STACK_OF(X509) * verified) const {
  return std::make_shared<const Chain>(shared_from_this(), verified);
}

}  // namespace blixard::rpc
