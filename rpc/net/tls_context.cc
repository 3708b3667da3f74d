#include "rpc/net/tls_context.h"

#include <glog/logging.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

constexpr auto kLookEvery = std::chrono::seconds(5);
constexpr unsigned char kHttp2[] = {2, 'h', '2'};  // its length, and how ALPN calls it

std::string ContentOf(const TlsFiles& files) {
  std::string content;
  for (const std::string& path : {files.authority, files.certificate, files.key}) {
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

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeContext(const TlsFiles& files, TlsContext::Use use) {
  const std::shared_ptr<SSL_CTX> context(
      SSL_CTX_new(use == TlsContext::Use::kPeer ? TLS_client_method() : TLS_server_method()),
      &SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  const bool is_made = raw != nullptr && SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION) == 1 &&
                       SSL_CTX_use_certificate_chain_file(raw, files.certificate.c_str()) == 1 &&
                       SSL_CTX_use_PrivateKey_file(raw, files.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
                       SSL_CTX_load_verify_locations(raw, files.authority.c_str(), nullptr) == 1;
  if (!is_made) {
    const std::string reason = ERR_error_string(ERR_get_error(), nullptr);
    ERR_clear_error();
    return absl::InvalidArgumentError(
        absl::StrCat("want certificates and a key for TLS, got ", files.certificate, ": ", reason));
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
  // A resumed session would show the certificate of an earlier connection.
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(raw, 0);
  SSL_CTX_set_options(raw, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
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
  absl::StatusOr<std::shared_ptr<SSL_CTX>> made = MakeContext(files_, use_);
  if (!made.ok()) return made.status();
  context_ = *std::move(made);
  return absl::OkStatus();
}

std::shared_ptr<SSL_CTX> TlsContext::Get() {
  if (std::chrono::steady_clock::now() < look_at_) return context_;
  look_at_ = std::chrono::steady_clock::now() + kLookEvery;
  const std::string content = ContentOf(files_);
  if (content == content_) return context_;
  const absl::Status loaded = Load(content);
  LOG_IF(WARNING, !loaded.ok()) << "TLS: the certificates of before go on: " << loaded.message();
  return context_;
}

namespace {

std::string CommonNameOf(X509* certificate) {
  X509_NAME* const subject = X509_get_subject_name(certificate);
  const int place = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (place < 0) return "";
  const ASN1_STRING* const name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, place));
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(name)),
          static_cast<size_t>(ASN1_STRING_length(name))};
}

std::vector<std::string> UrisOf(X509* certificate) {
  std::vector<std::string> uris;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* const uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return uris;
}

void AppendPem(X509* certificate, std::string& text) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> memory(BIO_new(BIO_s_mem()), &BIO_free);
  PEM_write_bio_X509(memory.get(), certificate);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &bytes);
  text.append(bytes, static_cast<size_t>(size));
}

}  // namespace

ShownCertificate CertificateOf(const SSL* connection) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      SSL_get1_peer_certificate(connection), &X509_free);
  if (certificate == nullptr || SSL_get_verify_result(connection) != X509_V_OK) return {};
  ShownCertificate shown = {.name = CommonNameOf(certificate.get()),
                            .uris = UrisOf(certificate.get())};
  AppendPem(certificate.get(), shown.chain);
  const STACK_OF(X509)* const between = SSL_get_peer_cert_chain(connection);
  for (int i = 0; i < sk_X509_num(between); ++i) AppendPem(sk_X509_value(between, i), shown.chain);
  return shown;
}

}  // namespace blixard::rpc
