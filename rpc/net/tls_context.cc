#include "rpc/net/tls_context.h"

#include <glog/logging.h>
#include <openssl/err.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/trust_watch.h"
#include "rpc/net/watched_file.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

constexpr auto kLookEvery = std::chrono::seconds(5);
constexpr unsigned char kHttp2[] = {2, 'h', '2'};  // its length, and how ALPN calls it

std::string ContentOf(const TlsFiles& files) {
  std::string content;
  for (const std::string& path : {files.authority, files.certificate, files.key, files.crl}) {
    std::ifstream file(path);
    content.append(std::istreambuf_iterator<char>(file), {});
    content += '\0';
  }
  return content;
}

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

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeContext(const TlsFiles& files, TlsContext::Use use,
                                                     const std::shared_ptr<TrustWatch>& trust) {
  const std::shared_ptr<SSL_CTX> context(
      SSL_CTX_new(use == TlsContext::Use::kPeer ? TLS_client_method() : TLS_server_method()),
      &SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  const bool is_made = raw != nullptr && SetAlgorithms(raw) && AttachTrustWatch(raw, trust) &&
                       SSL_CTX_use_certificate_chain_file(raw, files.certificate.c_str()) == 1 &&
                       SSL_CTX_use_PrivateKey_file(raw, files.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
                       SSL_CTX_load_verify_locations(raw, files.authority.c_str(), nullptr) == 1;
  if (!is_made) {
    const std::string reason = ERR_error_string(ERR_get_error(), nullptr);
    ERR_clear_error();
    return absl::InvalidArgumentError(absl::StrCat(
        "cannot load the TLS certificate ", files.certificate, " with its key and CA: ", reason));
  }
  SSL_CTX_set_client_CA_list(raw, SSL_load_client_CA_file(files.authority.c_str()));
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
  if (absl::Status loaded = opened->Load(ContentOf(files)); !loaded.ok()) return loaded;
  return opened;
}

absl::Status TlsContext::Load(const std::string& content) {
  look_at_ = std::chrono::steady_clock::now() + kLookEvery;
  content_ = content;
  if (absl::Status valid = files_.Validate(); !valid.ok()) return valid;
  if (trust_ == nullptr) {
    absl::StatusOr<std::shared_ptr<TrustWatch>> trust = TrustWatch::Open(files_);
    if (!trust.ok()) return trust.status();
    trust_ = *std::move(trust);
  }
  absl::StatusOr<std::shared_ptr<SSL_CTX>> made = MakeContext(files_, use_, trust_);
  if (!made.ok()) return made.status();
  trust_->Refresh();
  context_ = *std::move(made);
  WarnOfInvalidCertificates(files_.authority);
  WarnOfInvalidCertificates(files_.certificate);
  if (files_.require_replica) WarnIfPeersWouldReject(files_);
  return absl::OkStatus();
}

std::shared_ptr<SSL_CTX> TlsContext::Get() {
  if (std::chrono::steady_clock::now() < look_at_) return context_;
  look_at_ = std::chrono::steady_clock::now() + kLookEvery;
  const std::string content = ContentOf(files_);
  if (content == content_) return context_;
  const absl::Status loaded = Load(content);
  LOG_IF(WARNING, !loaded.ok()) << "TLS: reload failed, keeping the current certificates: "
                                << loaded.message();
  return context_;
}

ShownCertificate CertificateOf(const SSL* connection) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      SSL_get1_peer_certificate(connection), &X509_free);
  if (certificate == nullptr || SSL_get_verify_result(connection) != X509_V_OK) return {};
  ShownCertificate shown = {.name = CommonNameOf(certificate.get()),
                            .uris = UrisOf(certificate.get())};
  shown.chain = ToPem(certificate.get());
  const STACK_OF(X509)* const between = SSL_get_peer_cert_chain(connection);
  for (int i = 0; i < sk_X509_num(between); ++i) shown.chain += ToPem(sk_X509_value(between, i));
  const STACK_OF(X509)* const verified = SSL_get0_verified_chain(connection);
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    shown.expires_at = std::min(shown.expires_at, NotAfter(sk_X509_value(verified, i)));
  }
  shown.local_certificate = ToPem(SSL_get_certificate(connection));
  shown.verified = FollowChain(SSL_get_SSL_CTX(connection), verified);
  return shown;
}

}  // namespace blixard::rpc
