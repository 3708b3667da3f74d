#include "rpc/net/tls_session.h"

#include <glog/logging.h>
#include <openssl/bio.h>
#include <openssl/buffer.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cstdint>

#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

// A larger output buffer is freed after use, so that one large message does not pin memory.
constexpr long kMaxIdleOutputBytes = 256 << 10;

std::string DescribeVerifyError(long error) {
  const std::string reason = X509_verify_cert_error_string(error);
  switch (error) {
    case X509_V_ERR_CERT_REJECTED:
      return "not a replica certificate (it has a client role, or its issuer is not a replica CA "
             "in tls-peer-ca)";
    case X509_V_ERR_INVALID_PURPOSE:
      return reason + " (clients need clientAuth; replicas need serverAuth and clientAuth)";
    default:
      return reason;
  }
}

// Reads this thread's OpenSSL error queue.
std::string DescribeFailure(const SSL* ssl) {
  if (const long result = SSL_get_verify_result(ssl); result != X509_V_OK) {
    return "certificate verification failed: " + DescribeVerifyError(result);
  }
  const unsigned long error = ERR_peek_error();
  if (ERR_GET_LIB(error) == ERR_LIB_SSL && ERR_GET_REASON(error) >= SSL_AD_REASON_OFFSET &&
      ERR_GET_REASON(error) <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
    return std::string("rejected by the remote side: ") +
           SSL_alert_desc_string_long(ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET);
  }
  const char* const reason = ERR_reason_error_string(error);
  return reason == nullptr ? "protocol error" : reason;
}

int VerifyAcceptingExpiredAgents(int is_valid, X509_STORE_CTX* chain) {
  const int error = X509_STORE_CTX_get_error(chain);
  if (error != X509_V_ERR_CERT_HAS_EXPIRED && error != X509_V_ERR_CERT_NOT_YET_VALID)
    return is_valid;
  const auto may_be_agent = [](const std::string& uri) {
    return uri.starts_with("blixard:node:") || uri == "blixard:operator";
  };
  if (std::ranges::none_of(UrisOf(X509_STORE_CTX_get0_cert(chain)), may_be_agent)) return 0;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return 1;
}

}  // namespace

TlsSession::TlsSession(const std::shared_ptr<SSL_CTX>& context, const std::string& host)
    : ssl_(SSL_new(context.get())), received_(BIO_new(BIO_s_mem())), output_(BIO_new(BIO_s_mem())) {
  CHECK(ssl_ != nullptr && received_ != nullptr && output_ != nullptr) << "no memory for TLS";
  SSL_set_bio(ssl_.get(), received_, output_);
  if (host.empty()) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  std::string protocols = {2, 'h', '2', static_cast<char>(kPeerProtocol.size())};
  protocols.append(kPeerProtocol.data(), kPeerProtocol.size());
  SSL_set_alpn_protos(ssl_.get(), reinterpret_cast<const unsigned char*>(protocols.data()),
                      static_cast<unsigned>(protocols.size()));
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str());
  if (!is_address) {
    SSL_set1_host(ssl_.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  }
  std::string nothing;
  Decrypt("", nothing);  // the client speaks first
}

void TlsSession::AcceptExpiredAgents() {
  SSL_set_verify(ssl_.get(), SSL_get_verify_mode(ssl_.get()), VerifyAcceptingExpiredAgents);
}

bool TlsSession::Decrypt(absl::string_view received, std::string& text) {
  constexpr size_t kRecordBytes = size_t{16} << 10;
  if (!received.empty()) {
    CHECK_EQ(BIO_write(received_, received.data(), static_cast<int>(received.size())),
             static_cast<int>(received.size()));
  }
  ERR_clear_error();
  while (true) {
    const size_t size = text.size();
    text.resize(size + kRecordBytes);
    const int read = SSL_read(ssl_.get(), text.data() + size, kRecordBytes);
    text.resize(size + static_cast<size_t>(read > 0 ? read : 0));
    if (read > 0) continue;
    const int result = SSL_get_error(ssl_.get(), read);
    const bool failed = result != SSL_ERROR_WANT_READ && result != SSL_ERROR_ZERO_RETURN;
    if (failed && error_.empty()) error_ = DescribeFailure(ssl_.get());
    ERR_clear_error();
    return result == SSL_ERROR_WANT_READ;
  }
}

void TlsSession::Encrypt(absl::string_view text) {
  if (text.empty()) return;
  if (SSL_write(ssl_.get(), text.data(), static_cast<int>(text.size())) <= 0) ERR_clear_error();
}

void TlsSession::Close() {
  if (error_.empty() && is_established() && SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

void TlsSession::TakeOutput(std::string& to) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(output_, &bytes);
  to.append(bytes, static_cast<size_t>(size));
  if (size == 0) return;
  BUF_MEM* const empty = size > kMaxIdleOutputBytes ? BUF_MEM_new() : nullptr;
  if (empty != nullptr) {
    BIO_set_mem_buf(output_, empty, BIO_CLOSE);
  } else {
    (void)BIO_reset(output_);
  }
}

}  // namespace blixard::rpc
