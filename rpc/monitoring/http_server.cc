#include "rpc/monitoring/http_server.h"

#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/ssl.hpp>
#include <cstdint>
#include <deque>
#include <limits>
#include <list>
#include <optional>
#include <thread>
#include <type_traits>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/net/listening.h"
#include "rpc/net/tls_context.h"

namespace blixard::rpc {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;
using Error = boost::system::error_code;
using Answer = std::function<HttpAnswer(const HttpRequest&)>;
// Calls `Reply` on the network thread, at once or later.
using Reply = std::function<void(HttpAnswer)>;
using Dispatch = std::function<void(HttpRequest, Reply)>;

constexpr uint32_t kMaxHeaderBytes = 8192;
constexpr auto kPauseWithoutDescriptors = std::chrono::milliseconds(100);
constexpr int kNiceness = 10;
// A page may load only this port's files, and its scripts cannot turn a string into markup.
constexpr char kContentSecurityPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

using PlainStream = beast::tcp_stream;
using TlsStream = beast::ssl_stream<beast::tcp_stream>;

class Connection {
 public:
  virtual ~Connection() = default;
  virtual void Close() = 0;
};

// What is wrong with a request that could not be read; 0: nobody waits for an answer.
unsigned StatusOf(const Error& error) {
  if (error == http::error::header_limit || error == http::error::buffer_overflow) return 431;
  if (error == http::error::end_of_stream || error == http::error::partial_message) return 0;
  return error.category() == http::make_error_code(http::error::bad_version).category() ? 400 : 0;
}

absl::string_view ViewOf(beast::string_view text) { return {text.data(), text.size()}; }

// Reads one request and answers it. Lives as long as an operation of it is under way.
template <class Stream>
class Exchange final : public Connection, public std::enable_shared_from_this<Exchange<Stream>> {
 public:
  template <class... Arguments>
  explicit Exchange(const Dispatch& dispatch, Arguments&&... stream)
      : dispatch_(dispatch), stream_(std::forward<Arguments>(stream)...) {
    request_.header_limit(kMaxHeaderBytes);
    request_.body_limit(std::numeric_limits<uint64_t>::max());  // which is not read
  }

  void Begin(std::chrono::milliseconds time_limit) {
    beast::get_lowest_layer(stream_).expires_after(time_limit);
    if constexpr (kIsSecured) {
      stream_.async_handshake(asio::ssl::stream_base::server,
                              Then([](Exchange& self) { self.Read(); }));
    } else {
      Read();
    }
  }

  void Close() override { beast::get_lowest_layer(stream_).close(); }

 private:
  static constexpr bool kIsSecured = std::is_same_v<Stream, TlsStream>;

  // Goes on if there was no error; without a next operation this object ends.
  template <class Next>
  auto Then(Next next) {
    return [self = this->shared_from_this(), next](const Error& error, auto...) {
      if (!error) next(*self);
    };
  }

  // A body is never looked at: no answer depends on it.
  void Read() {
    http::async_read_header(
        stream_, buffer_, request_,
        [self = this->shared_from_this()](const Error& error, size_t) { self->OnRequest(error); });
  }

  void OnRequest(const Error& error) {
    if (!error) return Handle(request_.get());
    if (const unsigned status = StatusOf(error); status != 0) {
      Send({.status = status,
            .text = absl::StrCat("malformed HTTP request, or headers larger than ", kMaxHeaderBytes,
                                 " bytes\n")});
    }
  }

  void Handle(const http::request<http::empty_body>& request) {
    if (request.method() != http::verb::get && request.method() != http::verb::head) {
      return Send({.status = 405, .text = "method not allowed; use GET or HEAD\n"});
    }
    std::pair<std::string, std::string> target =
        absl::StrSplit(ViewOf(request.target()), absl::MaxSplits('?', 1));
    HttpRequest asked = {.path = std::move(target.first),
                         .query = std::move(target.second),
                         .host = std::string(ViewOf(request[http::field::host]))};
    absl::string_view credentials = ViewOf(request[http::field::authorization]);
    if (absl::StartsWithIgnoreCase(credentials, "bearer ")) {
      asked.bearer_token = std::string(absl::StripAsciiWhitespace(credentials.substr(7)));
    }
    if constexpr (kIsSecured) {
      asked.certificate_uris = CertificateOf(stream_.native_handle()).uris;
    }
    dispatch_(std::move(asked), [self = this->shared_from_this()](HttpAnswer answer) {
      self->Send(std::move(answer));
    });
  }

  void Send(HttpAnswer answer) {
    response_.emplace(static_cast<http::status>(answer.status), 11);
    response_->set(http::field::content_type, answer.type);
    response_->set(http::field::cache_control, "no-store");
    response_->set("Content-Security-Policy", kContentSecurityPolicy);
    response_->set("X-Content-Type-Options", "nosniff");
    response_->set("Referrer-Policy", "no-referrer");
    if (answer.status == 405) response_->set(http::field::allow, "GET, HEAD");
    if (answer.status == 401) response_->set(http::field::www_authenticate, "Bearer");
    response_->keep_alive(false);
    response_->content_length(answer.text.size());
    response_->body() = std::move(answer.text);
    serializer_.emplace(*response_);
    const auto finish = Then([](Exchange& self) { self.Finish(); });
    if (request_.is_header_done() && request_.get().method() == http::verb::head) {
      http::async_write_header(stream_, *serializer_, finish);
    } else {
      http::async_write(stream_, *serializer_, finish);
    }
  }

  void Finish() {
    if constexpr (kIsSecured) {
      stream_.async_shutdown([self = this->shared_from_this()](const Error&) { self->Drain(); });
    } else {
      Drain();
    }
  }

  // Closed with something unread, a socket takes back what the other side has not read yet.
  void Drain() {
    Error ignored;
    tcp::socket& socket = beast::get_lowest_layer(stream_).socket();
    (void)socket.shutdown(tcp::socket::shutdown_send, ignored);
    ReadOn();
  }

  void ReadOn() {
    beast::get_lowest_layer(stream_).async_read_some(asio::buffer(rest_),
                                                     Then([](Exchange& self) { self.ReadOn(); }));
  }

  const Dispatch& dispatch_;
  Stream stream_;
  beast::flat_buffer buffer_{kMaxHeaderBytes};
  http::request_parser<http::empty_body> request_;
  std::optional<http::response<http::string_body>> response_;
  std::optional<http::response_serializer<http::string_body>> serializer_;
  std::array<char, 512> rest_{};
};

}  // namespace

struct HttpServer::Parts {
  Parts(const HttpServerOptions& options, Answer answer)
      : options(options), answer(std::move(answer)) {}

  ~Parts() {
    io.stop();
    worker_io.stop();
    if (thread.joinable()) thread.join();
    if (worker.joinable()) worker.join();
  }

  void Listen(TcpSocket socket) {
    sockaddr_storage address = {};
    socklen_t length = sizeof(address);
    getsockname(socket.fd(), reinterpret_cast<sockaddr*>(&address), &length);
    const tcp protocol = address.ss_family == AF_INET6 ? tcp::v6() : tcp::v4();
    acceptors.emplace_back(io, protocol, socket.Release());
    Accept(acceptors.back());
  }

  void Accept(tcp::acceptor& acceptor) {
    acceptor.async_accept([this, &acceptor](const Error& error, tcp::socket socket) {
      if (error == asio::error::operation_aborted) return;
      if (error) return Rest(acceptor);
      Take(std::move(socket));
      Accept(acceptor);
    });
  }

  // Without a free descriptor the connection that waits cannot be taken, nor made to go away.
  void Rest(tcp::acceptor& acceptor) {
    const auto pause = std::make_shared<asio::steady_timer>(io, kPauseWithoutDescriptors);
    pause->async_wait([this, &acceptor, pause](const Error&) { Accept(acceptor); });
  }

  void Take(tcp::socket socket) {
    connections.remove_if([](const std::weak_ptr<Connection>& one) { return one.expired(); });
    if (connections.size() >= options.max_connections) {
      if (const auto oldest = connections.front().lock()) oldest->Close();
      connections.pop_front();
    }
    if (tls == nullptr) return Begin<PlainStream>(std::move(socket));
    const std::shared_ptr<SSL_CTX> now = tls->Get();
    if (!context.has_value() || context->native_handle() != now.get()) {
      SSL_CTX_up_ref(now.get());
      context.emplace(now.get());
    }
    Begin<TlsStream>(PlainStream(std::move(socket)), *context);
  }

  template <class Stream, class... Arguments>
  void Begin(Arguments&&... stream) {
    const auto exchange =
        std::make_shared<Exchange<Stream>>(dispatch, std::forward<Arguments>(stream)...);
    connections.push_back(exchange);
    exchange->Begin(options.time_limit);
  }

  // `reply` owns the connection, so it is moved back to the network thread.
  void Handle(HttpRequest request, Reply reply) {
    if (!options.may_block || !options.may_block(request)) return reply(answer(request));
    if (blocking >= options.max_blocking) {
      return reply({.status = 503, .text = "too many requests in flight; retry later\n"});
    }
    ++blocking;
    asio::post(worker_io, [this, request = std::move(request), reply = std::move(reply)]() mutable {
      asio::post(io, [this, result = answer(request), reply = std::exchange(reply, {})]() mutable {
        --blocking;
        reply(std::move(result));
      });
    });
  }

  static void Run(asio::io_context& work) {
    const auto guard = asio::make_work_guard(work);
    work.run();
  }

  // Only for the worker: a probe that is slower than the service would take the replica out of use.
  static void RunAtLowPriority(asio::io_context& work) {
    setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), kNiceness);
    Run(work);
  }

  const HttpServerOptions options;
  const Answer answer;
  const Dispatch dispatch = std::bind_front(&Parts::Handle, this);
  std::unique_ptr<TlsContext> tls;            // null: plain HTTP
  std::optional<asio::ssl::context> context;  // of `tls`, as of the latest connection
  asio::io_context io{1};                     // before what uses it
  std::deque<tcp::acceptor> acceptors;
  std::list<std::weak_ptr<Connection>> connections;  // the oldest first
  size_t blocking = 0;                               // requests in flight on `worker`
  asio::io_context worker_io{1};                     // its queue holds sockets of `io`
  std::thread thread;
  std::thread worker;
};

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(
    const HttpServerOptions& options, std::function<HttpAnswer(const HttpRequest&)> answer) {
  const auto start = [&]() -> absl::StatusOr<std::unique_ptr<HttpServer>> {
    auto parts = std::make_unique<Parts>(options, std::move(answer));
    if (options.tls.IsSet()) {
      absl::StatusOr<std::unique_ptr<TlsContext>> tls =
          TlsContext::Open(options.tls, TlsContext::Use::kHttp);
      if (!tls.ok()) return tls.status();
      parts->tls = *std::move(tls);
    }
    absl::StatusOr<std::vector<TcpSocket>> sockets = ListenOnAll(options.listen, options.port);
    if (absl::IsResourceExhausted(sockets.status())) return sockets.status();
    if (!sockets.ok()) {
      return absl::UnavailableError(absl::StrCat("http: cannot listen on ", options.listen, ": ",
                                                 sockets.status().message()));
    }
    for (TcpSocket& socket : *sockets) parts->Listen(std::move(socket));
    parts->thread = std::thread(Parts::Run, std::ref(parts->io));
    if (options.may_block)
      parts->worker = std::thread(Parts::RunAtLowPriority, std::ref(parts->worker_io));
    return std::unique_ptr<HttpServer>(new HttpServer(std::move(parts)));
  };
  return raft::ShortageAsStatus(absl::StrCat("http at ", options.listen), start);
}

HttpServer::HttpServer(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

HttpServer::~HttpServer() = default;

}  // namespace blixard::rpc
