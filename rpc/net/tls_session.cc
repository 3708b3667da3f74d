#include "rpc/net/tls_session.h"

#include <glog/logging.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>

namespace blixard::rpc {

TlsSession::TlsSession(const std::shared_ptr<SSL_CTX>& context, const std::string& host)
    : ssl_(SSL_new(context.get())), received_(BIO_new(BIO_s_mem())), output_(BIO_new(BIO_s_mem())) {
  CHECK(ssl_ != nullptr && received_ != nullptr && output_ != nullptr) << "no memory for TLS";
  SSL_set_bio(ssl_.get(), received_, output_);
  if (host.empty()) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str());
  if (!is_address) {
    SSL_set1_host(ssl_.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  }
  std::string nothing;
  Decrypt("", nothing);  // the client speaks first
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
    const bool waits = SSL_get_error(ssl_.get(), read) == SSL_ERROR_WANT_READ;
    ERR_clear_error();
    return waits;
  }
}

void TlsSession::Encrypt(absl::string_view text) {
  if (text.empty()) return;
  if (SSL_write(ssl_.get(), text.data(), static_cast<int>(text.size())) <= 0) ERR_clear_error();
}

void TlsSession::TakeOutput(std::string& to) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(output_, &bytes);
  to.append(bytes, static_cast<size_t>(size));
  (void)BIO_reset(output_);
}

}  // namespace blixard::rpc
