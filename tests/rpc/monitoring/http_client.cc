#include "tests/rpc/monitoring/http_client.h"

#include <glog/logging.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/socket_address.h"

namespace blixard::rpc {

HttpClient::HttpClient(const std::string& address, const TlsFiles& tls) {
  auto found = FindAddresses(address, AI_NUMERICHOST);
  CHECK(found.ok()) << found.status();
  socket_ = socket(found->front().storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  PCHECK(connect(socket_, found->front().get(), found->front().length) == 0) << address;
  if (tls.authority.empty()) return;
  context_.reset(SSL_CTX_new(TLS_client_method()));
  CHECK_EQ(SSL_CTX_load_verify_locations(context_.get(), tls.authority.c_str(), nullptr), 1);
  SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER, nullptr);
  if (!tls.certificate.empty()) {
    CHECK_EQ(SSL_CTX_use_certificate_chain_file(context_.get(), tls.certificate.c_str()), 1);
    CHECK_EQ(SSL_CTX_use_PrivateKey_file(context_.get(), tls.key.c_str(), SSL_FILETYPE_PEM), 1);
  }
  secured_.reset(SSL_new(context_.get()));
  SSL_set_fd(secured_.get(), socket_);
  SSL_connect(secured_.get());  // a refusal shows as an answer that does not come
}

HttpClient::~HttpClient() { close(socket_); }

void HttpClient::Send(const std::string& text) {
  if (secured_ != nullptr) {
    SSL_write(secured_.get(), text.data(), static_cast<int>(text.size()));
  } else {
    (void)send(socket_, text.data(), text.size(), MSG_NOSIGNAL);
  }
}

std::string HttpClient::ReadAll() {
  std::string all;
  char some[4096];
  while (true) {
    const ssize_t size = secured_ != nullptr ? SSL_read(secured_.get(), some, sizeof(some))
                                             : recv(socket_, some, sizeof(some), 0);
    if (size <= 0) return all;
    all.append(some, static_cast<size_t>(size));
  }
}

std::string Fetch(const std::string& address, const std::string& request, const TlsFiles& tls) {
  HttpClient client(address, tls);
  client.Send(request);
  return client.ReadAll();
}

}  // namespace blixard::rpc
