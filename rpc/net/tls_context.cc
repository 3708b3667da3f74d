#include "rpc/net/tls_context.h"

#include <glog/logging.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/trust_watch.h"
#include "rpc/net/watched_file.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

constexpr unsigned char kHttp2[] = {2, 'h', '2'};  // its length, and how ALPN calls it

// gRPC's clients want to hear that it is HTTP/2 (ALPN).
int ChooseHttp2(SSL*, const unsigned char** chosen, unsigned char* length,
                const unsigned char* offered, unsigned offered_length, void*) {
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, length, kHttp2, sizeof(kHttp2), offered, offered_length) !=
      OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *chosen = found;
  return SSL_TLSEXT_ERR_OK;
}

bool SetAlgorithms(SSL_CTX* context) {
  // At least 112 bits of security, however OpenSSL was built.
  SSL_CTX_set_security_level(context, std::max(2, SSL_CTX_get_security_level(context)));
  // HTTP/2 requires TLS 1.2 with an ephemeral key exchange and an AEAD cipher (RFC 9113, section
  // 9.2). All of TLS 1.3 qualifies. Finite-field groups are left out because they let an
  // unauthenticated client choose a very expensive handshake.
  return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
         SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
         SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521") == 1;
}

// Records keep the full 16 KiB, which costs the least CPU per byte. SSL_MODE_RELEASE_BUFFERS stays
// off: it saves two record buffers per idle connection, but allocates for every record.
void SetLimits(SSL_CTX* context) {
  SetVerifyParameters(SSL_CTX_get0_param(context));
  // Buffered before the sender is authenticated. Enough for ten large RSA certificates.
  SSL_CTX_set_max_cert_list(context, 64 << 10);
  // A resumed session would skip verification against the current CAs.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  // Early data can be replayed.
  SSL_CTX_set_max_early_data(context, 0);
  // HTTP/2 prohibits both (RFC 9113, section 9.2.1).
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
}

// An SSL_CTX owns a reference to its TrustWatch in this slot, since connections outlive the
// TlsContext.
int TrustWatchSlot() {
  static const int slot = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* watch, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<std::shared_ptr<TrustWatch>*>(watch);
      });
  return slot;
}

bool AttachTrustWatch(SSL_CTX* context, const std::shared_ptr<TrustWatch>& trust) {
  auto* const reference = new std::shared_ptr<TrustWatch>(trust);
  if (SSL_CTX_set_ex_data(context, TrustWatchSlot(), reference) == 1) return true;
  delete reference;
  return false;
}

// Null for a context that no TlsContext has made.
std::shared_ptr<const VerifiedChain> FollowChain(const SSL_CTX* context,
                                                 const STACK_OF(X509) * verified) {
  const auto* const watch =
      static_cast<std::shared_ptr<TrustWatch>*>(SSL_CTX_get_ex_data(context, TrustWatchSlot()));
  return watch == nullptr ? nullptr : (*watch)->Follow(verified);
}

int VerifyUnrevoked(X509_STORE_CTX* chain, void* context) {
  if (X509_verify_cert(chain) != 1) return 0;
  const auto verified =
      FollowChain(static_cast<SSL_CTX*>(context), X509_STORE_CTX_get0_chain(chain));
  if (verified->Recheck().ok()) return 1;
  X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REVOKED);
  return 0;
}

int VerifyReplica(X509_STORE_CTX* chain, void* context) {
  if (VerifyUnrevoked(chain, context) != 1) return 0;
  if (CheckReplicaChain(chain, SSL_CTX_get0_certificate(static_cast<SSL_CTX*>(context))).ok())
    return 1;
  X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
  return 0;
}

// Only a warning, since peers may have other CAs during a rotation.
void WarnIfPeersWouldReject(const TlsFiles& files) {
  const absl::StatusOr<TrustStore> store = TrustStore::Read(files.authority);
  const absl::StatusOr<std::string> chain = ReadSmallFile(files.certificate);
  if (!store.ok() || !chain.ok()) return;
  absl::Status valid = store->VerifyClient(*chain);
  valid.Update(store->VerifyReplica(*chain, *chain));
  LOG_IF(WARNING, !valid.ok())
      << "TLS: " << files.certificate << " is not a valid replica certificate: " << valid.message()
      << ". It must chain to tls-peer-ca, allow both serverAuth and clientAuth, and have no role";
}

absl::Status TakeLoadError(const TlsFiles& files) {
  std::array<char, 256> reason;
  ERR_error_string_n(ERR_get_error(), reason.data(), reason.size());
  ERR_clear_error();
  return absl::InvalidArgumentError(absl::StrCat("cannot load the TLS certificate ",
                                                 files.certificate,
                                                 " with its key and CA: ", reason.data()));
}

// Loads into a context, so that a key that is too weak fails here and not when it is used.
absl::StatusOr<std::shared_ptr<SSL_CTX>> LoadIdentity(const TlsFiles& files) {
  if (absl::Status valid = CheckCertificateChain(files.certificate); !valid.ok()) return valid;
  if (absl::Status valid = CheckKey(files.key, files.certificate); !valid.ok()) return valid;
  const std::shared_ptr<SSL_CTX> identity(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  SSL_CTX* const raw = identity.get();
  const bool is_loaded =
      raw != nullptr && SetAlgorithms(raw) &&
      SSL_CTX_use_certificate_chain_file(raw, files.certificate.c_str()) == 1 &&
      SSL_CTX_use_PrivateKey_file(raw, files.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_check_private_key(raw) == 1;
  if (!is_loaded) return TakeLoadError(files);
  return identity;
}

STACK_OF(X509) * IntermediatesOf(SSL_CTX* identity) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(identity, &chain);
  return chain;
}

bool AddAuthorities(SSL_CTX* context, const CaBundle& authorities) {
  return std::ranges::all_of(ParseCertificates(authorities.pem), [context](const X509Ptr& ca) {
    return X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) == 1 &&
           SSL_CTX_add_client_CA(context, ca.get()) == 1;
  });
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeContext(const TlsFiles& files, TlsContext::Use use,
                                                     const std::shared_ptr<TrustWatch>& trust,
                                                     SSL_CTX* identity,
                                                     const CaBundle& authorities) {
  const std::shared_ptr<SSL_CTX> context(
      SSL_CTX_new(use == TlsContext::Use::kPeer ? TLS_client_method() : TLS_server_method()),
      &SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  const bool is_made = raw != nullptr && SetAlgorithms(raw) && AttachTrustWatch(raw, trust) &&
                       AddAuthorities(raw, authorities) &&
                       SSL_CTX_use_cert_and_key(raw, SSL_CTX_get0_certificate(identity),
                                                SSL_CTX_get0_privatekey(identity),
                                                IntermediatesOf(identity), 1) == 1;
  if (!is_made) return TakeLoadError(files);
  const bool is_wanted = use == TlsContext::Use::kGrpcWithCertificate;
  SSL_CTX_set_verify(
      raw, is_wanted ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_PEER,
      nullptr);
  if (use == TlsContext::Use::kPeer) {
    SSL_CTX_set_alpn_protos(raw, kHttp2, sizeof(kHttp2));
  } else if (use != TlsContext::Use::kHttp) {
    SSL_CTX_set_alpn_select_cb(raw, ChooseHttp2, nullptr);
  }
  SSL_CTX_set_cert_verify_callback(raw, files.require_replica ? VerifyReplica : VerifyUnrevoked,
                                   raw);
  SetLimits(raw);
  return context;
}

}  // namespace

absl::StatusOr<std::unique_ptr<TlsContext>> TlsContext::Open(const TlsFiles& files, Use use) {
  std::unique_ptr<TlsContext> opened(new TlsContext(files, use));
  absl::Status status = use == Use::kPeer ? opened->ShareWatches() : opened->OpenWatches();
  if (status.ok()) status = opened->Update();
  if (!status.ok()) return status;
  return opened;
}

absl::Status TlsContext::OpenWatches() {
  if (absl::Status valid = files_.Validate(); !valid.ok()) return valid;
  auto trust = TrustWatch::Open(files_);
  if (!trust.ok()) return trust.status();
  auto identity = WatchedFile<Identity>::OpenTogether(
      {files_.certificate, files_.key}, [files = files_] { return LoadIdentity(files); });
  if (!identity.ok()) return identity.status();
  trust_ = *std::move(trust);
  identity_files_ = *std::move(identity);
  return absl::OkStatus();
}

absl::Status TlsContext::ShareWatches() {
  struct Watches {
    std::weak_ptr<TrustWatch> trust;
    std::weak_ptr<WatchedFile<Identity>> identity;
  };
  static std::mutex mutex;
  static auto* const known = new std::map<TlsFiles, Watches>;
  const std::lock_guard lock(mutex);
  Watches& shared = (*known)[files_];
  trust_ = shared.trust.lock();
  identity_files_ = shared.identity.lock();
  if (trust_ != nullptr && identity_files_ != nullptr) return absl::OkStatus();
  if (absl::Status opened = OpenWatches(); !opened.ok()) return opened;
  shared = {trust_, identity_files_};
  return absl::OkStatus();
}

absl::Status TlsContext::Update() {
  Identity identity = *identity_files_->Get();
  std::shared_ptr<const CaBundle> authorities = trust_->authorities();
  if (identity == identity_ && authorities == authorities_) return absl::OkStatus();
  auto made = MakeContext(files_, use_, trust_, identity.get(), *authorities);
  if (!made.ok()) return made.status();
  context_ = *std::move(made);
  identity_ = std::move(identity);
  authorities_ = std::move(authorities);
  WarnOfInvalidCertificates(files_.authority);
  WarnOfInvalidCertificates(files_.certificate);
  if (files_.require_replica) WarnIfPeersWouldReject(files_);
  return absl::OkStatus();
}

std::shared_ptr<SSL_CTX> TlsContext::Get() {
  if (const absl::Status updated = Update(); !updated.ok()) {
    LOG_EVERY_T(WARNING, 60) << "TLS: reload failed, keeping the current certificates: "
                             << updated.message();
  }
  return context_;
}

std::string TlsContext::ChainInUse() const {
  const Identity identity = *identity_files_->Get();
  std::string pem = ToPem(SSL_CTX_get0_certificate(identity.get()));
  const STACK_OF(X509)* const chain = IntermediatesOf(identity.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) pem += ToPem(sk_X509_value(chain, i));
  return pem;
}

std::string TlsContext::AuthoritiesInUse() const { return trust_->authorities()->pem; }

ShownCertificate CertificateOf(const SSL* connection) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      SSL_get1_peer_certificate(connection), &X509_free);
  if (certificate == nullptr || SSL_get_verify_result(connection) != X509_V_OK) return {};
  ShownCertificate shown = {.name = CallerNameOf(certificate.get()),
                            .uris = UrisOf(certificate.get())};
  shown.chain = ToPem(certificate.get());
  const STACK_OF(X509)* const between = SSL_get_peer_cert_chain(connection);
  for (int i = 0; i < sk_X509_num(between); ++i) shown.chain += ToPem(sk_X509_value(between, i));
  const STACK_OF(X509)* const verified = SSL_get0_verified_chain(connection);
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    const X509* const link = sk_X509_value(verified, i);
    const bool is_early = absl::Now() < NotBefore(link);
    shown.expires_at = std::min(shown.expires_at, is_early ? absl::InfinitePast() : NotAfter(link));
    shown.warn_at = std::min(shown.warn_at, WarningTime(link));
  }
  shown.local_certificate = ToPem(SSL_get_certificate(connection));
  shown.verified = FollowChain(SSL_get_SSL_CTX(connection), verified);
  return shown;
}

}  // namespace blixard::rpc
