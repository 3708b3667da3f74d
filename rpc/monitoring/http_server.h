// HTTP for probes, scrapers and the dashboard: short responses to GET and HEAD.
#ifndef BLIXARD_RPC_MONITORING_HTTP_SERVER_H_
#define BLIXARD_RPC_MONITORING_HTTP_SERVER_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

struct HttpRequest {
  std::string path;  // without what follows a question mark
  // Of the caller: the URIs in its certificate, and what follows "Authorization: Bearer".
  std::vector<std::string> certificate_uris = {};
  std::string bearer_token = {};
  std::string query = {};  // after the question mark, not decoded
  std::string host = {};   // the Host header
};

struct HttpAnswer {
  unsigned status = 200;
  std::string text;
  std::string type = "text/plain; charset=utf-8";
};

struct HttpServerOptions {
  std::string listen = {};  // host:port, as of GrpcServerOptions
  TcpSocket::Port port = TcpSocket::Port::kOwn;
  TlsFiles tls = {};  // none: plain HTTP. A certificate is asked for, and not demanded
  // With one more the oldest is closed: who sends nothing keeps nobody out.
  size_t max_connections = 64;
  // Of one connection, from its acceptance until its answer has been read.
  std::chrono::milliseconds time_limit = std::chrono::seconds(10);
  // Selects requests that may block. A second thread, of low priority, answers them one at a time,
  // so that they never delay a probe. With `max_blocking` in flight, further ones get 503.
  std::function<bool(const HttpRequest&)> may_block = nullptr;
  size_t max_blocking = 32;
};

// One thread does all network I/O, and each connection is for one request: neither a
// flood nor a client that hangs costs others more than a part of one processor.
class HttpServer {
 public:
  // `answer` is called by these threads until the destructor returns. kInvalidArgument for an
  // address or certificates that are none, kUnavailable where it cannot listen, kResourceExhausted
  // without the descriptors, memory or threads that it needs.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Start(
      const HttpServerOptions& options, std::function<HttpAnswer(const HttpRequest&)> answer);
  ~HttpServer();  // closes all connections

 private:
  struct Parts;
  explicit HttpServer(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_HTTP_SERVER_H_
