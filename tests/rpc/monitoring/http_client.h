// A client that sends any bytes and shows all that comes back.
#ifndef BLIXARD_TESTS_RPC_MONITORING_HTTP_CLIENT_H_
#define BLIXARD_TESTS_RPC_MONITORING_HTTP_CLIENT_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "rpc/net/tls.h"

namespace blixard::rpc {

class HttpClient {
 public:
  // `tls` set: with its authority, and its certificate if it has one.
  explicit HttpClient(const std::string& address, const TlsFiles& tls = {});
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  void Send(const std::string& text);
  // Everything until the server closes the connection; empty when it says nothing.
  std::string ReadAll();

 private:
  int socket_ = -1;
  std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context_{nullptr, &SSL_CTX_free};
  std::unique_ptr<SSL, decltype(&SSL_free)> secured_{nullptr, &SSL_free};  // null: plain
};

// What the server answers to that text.
std::string Fetch(const std::string& address, const std::string& request, const TlsFiles& tls = {});

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_MONITORING_HTTP_CLIENT_H_
