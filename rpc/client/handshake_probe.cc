#include "rpc/client/handshake_probe.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/client/steady_timer.h"
#include "rpc/net/host_port.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);  // for each connection
constexpr int kStopCheckMs = 20;
// The client's preface and an empty SETTINGS frame (RFC 9113, section 3.4).
constexpr std::array<char, 34> kHttp2Preface = {
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"};

// A TCP connection with a deadline. If it cannot connect, Receive returns nothing.
class ProbeSocket {
 public:
  ProbeSocket(const HostPort& server, const std::atomic<bool>& stop) : stop_(stop) {
    const absl::StatusOr<std::vector<SocketAddress>> found = FindAddresses(ToString(server), 0);
    if (!found.ok()) return;
    deadline_ = After(kProbeTimeout);
    for (auto one = found->begin(); one != found->end() && fd_ < 0; ++one) Connect(*one);
  }
  ProbeSocket(const ProbeSocket&) = delete;
  ProbeSocket& operator=(const ProbeSocket&) = delete;
  ~ProbeSocket() { Close(); }

  // Errors show up in Receive.
  void Send(absl::string_view bytes) const {
    while (!bytes.empty() && Await(POLLOUT)) {
      const ssize_t sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent < 0) return;
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }

  // Empty once the server has closed the connection, and nothing on a timeout.
  std::optional<std::string> Receive() const {
    if (!Await(POLLIN)) return std::nullopt;
    std::array<char, 16'384> buffer;
    const ssize_t size = recv(fd_, buffer.data(), buffer.size(), 0);
    return std::string(buffer.data(), size > 0 ? static_cast<size_t>(size) : 0);
  }

 private:
  void Connect(const SocketAddress& address) {
    fd_ = socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0) return;
    int error = 0;
    socklen_t size = sizeof(error);
    const bool is_connected =
        (connect(fd_, address.get(), address.length) == 0 || errno == EINPROGRESS) &&
        Await(POLLOUT) && getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
    if (!is_connected) Close();
  }

  bool Await(short event) const {
    pollfd watched = {.fd = fd_, .events = event, .revents = 0};
    while (fd_ >= 0 && !stop_.load() && TimeUntil(deadline_) > absl::ZeroDuration()) {
      if (poll(&watched, 1, kStopCheckMs) == 1) return true;
    }
    return false;
  }

  void Close() {
    if (fd_ >= 0) close(fd_);
    fd_ = -1;
  }

  const std::atomic<bool>& stop_;
  SteadyTime deadline_;
  int fd_ = -1;
};

// Null if the files cannot be loaded. Without a CA, it rejects every server.
OpenSslPtr<SSL, SSL_free> NewProbeSession(const std::string& host, const TlsFiles& tls) {
  const OpenSslPtr<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(TLS_client_method()));
  SSL_CTX* const raw = context.get();
  if (raw == nullptr) return nullptr;
  if (tls.IsSet() && SSL_CTX_load_verify_file(raw, tls.authority.c_str()) != 1) return nullptr;
  if (!tls.certificate.empty() &&
      (SSL_CTX_use_certificate_chain_file(raw, tls.certificate.c_str()) != 1 ||
       SSL_CTX_use_PrivateKey_file(raw, tls.key.c_str(), SSL_FILETYPE_PEM) != 1)) {
    return nullptr;
  }
  constexpr std::array<unsigned char, 3> kAlpn = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(raw, kAlpn.data(), kAlpn.size());
  SSL_CTX_set_verify(raw, SSL_VERIFY_PEER, nullptr);
  SetVerifyParameters(SSL_CTX_get0_param(raw));
  OpenSslPtr<SSL, SSL_free> ssl(SSL_new(raw));
  if (ssl == nullptr) return nullptr;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), host.c_str()) != 1) {
    SSL_set1_host(ssl.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  }
  // Memory buffers, because a socket BIO would raise SIGPIPE.
  SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(ssl.get());
  return ssl;
}

struct ProbeResult {
  enum class Kind { kInconclusive, kPlaintextServer, kUntrustedServer, kRejectedClient };
  Kind kind = Kind::kInconclusive;
  std::string detail = {};
};

// Reads this thread's OpenSSL error queue.
ProbeResult ClassifyTlsFailure(const SSL* ssl) {
  if (const long result = SSL_get_verify_result(ssl); result != X509_V_OK) {
    return {ProbeResult::Kind::kUntrustedServer, X509_verify_cert_error_string(result)};
  }
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  switch (ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET) {
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_CERTIFICATE_REQUIRED:
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_DECRYPT_ERROR:  // the CA has the expected name, but another key
      return {ProbeResult::Kind::kRejectedClient, reason == nullptr ? "alert" : reason};
    default:
      return {};
  }
}

// In TLS 1.3 the server rejects a certificate only after the client has finished, so this waits for
// the first byte of HTTP/2.
ProbeResult TryTls(const HostPort& server, const TlsFiles& tls, const std::atomic<bool>& stop) {
  const OpenSslPtr<SSL, SSL_free> ssl = NewProbeSession(server.host, tls);
  if (ssl == nullptr) return {};
  const ProbeSocket socket(server, stop);
  for (bool is_first = true;; is_first = false) {
    ERR_clear_error();
    char byte = 0;
    const int read = SSL_read(ssl.get(), &byte, 1);
    if (read > 0) return {};
    if (SSL_get_error(ssl.get(), read) != SSL_ERROR_WANT_READ) return ClassifyTlsFailure(ssl.get());
    char* output = nullptr;
    const long size = BIO_get_mem_data(SSL_get_wbio(ssl.get()), &output);
    socket.Send({output, static_cast<size_t>(size)});
    (void)BIO_reset(SSL_get_wbio(ssl.get()));
    const std::string input = socket.Receive().value_or("");
    if (input.empty()) return {};
    // A SETTINGS frame starts with a zero, and no TLS record does.
    if (is_first && input.front() == '\0') return {.kind = ProbeResult::Kind::kPlaintextServer};
    BIO_write(SSL_get_rbio(ssl.get()), input.data(), static_cast<int>(input.size()));
  }
}

// Whether the server accepts plaintext HTTP/2; nothing if it does not respond.
std::optional<bool> TryPlaintext(const HostPort& server, const std::atomic<bool>& stop) {
  const ProbeSocket socket(server, stop);
  socket.Send({kHttp2Preface.data(), kHttp2Preface.size() - 1});
  const std::optional<std::string> response = socket.Receive();
  if (!response.has_value()) return std::nullopt;
  return response->starts_with('\0');
}

}  // namespace

bool IsConnectError(absl::string_view message) {
  return absl::StartsWith(message, "failed to connect to all addresses");
}

std::string ProbeHandshake(const std::string& address, const TlsFiles& tls,
                           const std::atomic<bool>& stop) {
  const absl::StatusOr<HostPort> server = ParseHostPort(address);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): gRPC reads the same variable.
  if (!server.ok() || std::getenv("grpc_proxy") != nullptr) return "";  // it would bypass the proxy
  const ProbeResult result = TryTls(*server, tls, stop);
  ERR_clear_error();
  if (!tls.IsSet()) {
    const bool requires_tls =
        result.kind == ProbeResult::Kind::kUntrustedServer && TryPlaintext(*server, stop) == false;
    if (!requires_tls) return "";
    return absl::StrCat(
        address, " requires TLS; set --tls-ca, and --tls-cert and --tls-key or --token-file");
  }
  switch (result.kind) {
    case ProbeResult::Kind::kInconclusive:
      break;
    case ProbeResult::Kind::kPlaintextServer:
      return absl::StrCat(address, " does not use TLS; remove --tls-ca and the other TLS flags");
    case ProbeResult::Kind::kUntrustedServer:
      return absl::StrCat("cannot verify the certificate of ", address, " (", result.detail,
                          "); check --tls-ca, and that the certificate lists this address");
    case ProbeResult::Kind::kRejectedClient:
      return absl::StrCat(address, tls.certificate.empty() ? " requires a" : " rejected the",
                          " client certificate (", result.detail,
                          "); check --tls-cert and --tls-key");
  }
  return "";
}

absl::Status ExplainConnectError(const absl::Status& error, const std::string& address,
                                 const TlsFiles& tls) {
  if (!absl::IsUnavailable(error) || !IsConnectError(error.message())) return error;
  const std::string reason = ProbeHandshake(address, tls, std::atomic<bool>(false));
  return reason.empty() ? error : absl::UnavailableError(kHandshakeErrorPrefix + reason);
}

}  // namespace blixard::rpc
