#include "rpc/monitoring/http_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/tls.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/monitoring/http_client.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using ::blixard::raft::IsOk;
using ::blixard::raft::StatusIs;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class HttpServerTest : public ::testing::Test {
 protected:
  // Answers with what it was asked.
  void Start(HttpServerOptions options = {}) {
    options.listen = address();
    options.port = TcpSocket::Port::kShared;
    auto started = HttpServer::Start(options, [](const HttpRequest& request) {
      return HttpAnswer{.text =
                            absl::StrCat("path ", request.path, " token ", request.bearer_token,
                                         " uris ", absl::StrJoin(request.certificate_uris, ","))};
    });
    ASSERT_THAT(started, IsOk());
    server_ = *std::move(started);
  }

  const std::string& address() const { return port_.address(); }
  std::string Ask(const std::string& request, const TlsFiles& tls = {}) const {
    return Fetch(address(), request, tls);
  }

  const ReservedPort port_ = ReservedPort::Take().value();
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, AnswersGetAndHead) {
  Start();
  const std::string got = Ask("GET /a?b=c HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer t1\r\n\r\n");
  EXPECT_THAT(got, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(got, HasSubstr("Content-Length: 22\r\n"));
  EXPECT_THAT(got, EndsWith("\r\n\r\npath /a token t1 uris "));
  const std::string head = Ask("HEAD /a HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_THAT(head, HasSubstr("Content-Length: 20\r\n"));
  EXPECT_THAT(head, EndsWith("\r\n\r\n"));
  EXPECT_THAT(Ask("GET / HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.1 200 OK"));
}

TEST_F(HttpServerTest, BlockedRequestDelaysNoProbeAndItsQueueIsBounded) {
  std::promise<void> started;
  std::promise<void> released;
  const auto is_slow = [](const HttpRequest& request) { return request.path == "/slow"; };
  const auto answer = [&](const HttpRequest& request) {
    if (request.query == "wait") {
      started.set_value();
      released.get_future().wait();
    }
    return HttpAnswer{.text = request.host};
  };
  const HttpServerOptions options = {.listen = address(),
                                     .port = TcpSocket::Port::kShared,
                                     .may_block = is_slow,
                                     .max_blocking = 1};
  const auto server = HttpServer::Start(options, answer).value();
  HttpClient blocked(address());
  blocked.Send("GET /slow?wait HTTP/1.1\r\nHost: first\r\n\r\n");
  started.get_future().wait();
  EXPECT_THAT(Ask("GET /healthz HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("GET /slow HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 503"));
  released.set_value();
  EXPECT_THAT(blocked.ReadAll(), EndsWith("\r\n\r\nfirst"));
  EXPECT_THAT(Ask("GET /slow HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200"));
}

TEST_F(HttpServerTest, OnlyBlockingRequestsRunAtLowPriority) {
  const auto niceness = [] { return getpriority(PRIO_PROCESS, static_cast<id_t>(gettid())); };
  const int own = niceness();
  if (own >= 10) GTEST_SKIP() << "the test itself runs at low priority";
  const HttpServerOptions options = {
      .listen = address(),
      .port = TcpSocket::Port::kShared,
      .may_block = [](const HttpRequest& request) { return request.path == "/query"; }};
  const auto answer = [&](const HttpRequest&) {
    return HttpAnswer{.text = absl::StrCat("niceness ", niceness())};
  };
  const auto server = HttpServer::Start(options, answer).value();
  EXPECT_THAT(Ask("GET /healthz HTTP/1.1\r\n\r\n"), EndsWith(absl::StrCat("niceness ", own)));
  EXPECT_THAT(Ask("GET /query HTTP/1.1\r\n\r\n"), EndsWith("niceness 10"));
}

TEST_F(HttpServerTest, SaysWhatIsWrongWithARequest) {
  Start();
  const std::string post = Ask("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc");
  EXPECT_THAT(post, StartsWith("HTTP/1.1 405 Method Not Allowed"));
  EXPECT_THAT(post, HasSubstr("Allow: GET, HEAD\r\n"));
  EXPECT_THAT(Ask("nonsense\r\n\r\n"), StartsWith("HTTP/1.1 400 Bad Request"));
  const auto with_header = [](size_t size) {
    return absl::StrCat("GET / HTTP/1.1\r\nX: ", std::string(size, 'x'), "\r\n\r\n");
  };
  EXPECT_THAT(Ask(with_header(8000)), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(Ask(with_header(8192)), StartsWith("HTTP/1.1 431 Request Header Fields Too Large"));
  EXPECT_THAT(Ask(with_header(1 << 20)), StartsWith("HTTP/1.1 431"));
}

TEST_F(HttpServerTest, WhoSaysNothingIsClosedInTheEnd) {
  Start({.time_limit = std::chrono::milliseconds(50)});
  HttpClient silent(address());
  EXPECT_EQ(silent.ReadAll(), "");
  HttpClient slow(address());
  slow.Send("GET / HT");
  EXPECT_EQ(slow.ReadAll(), "");
}

TEST_F(HttpServerTest, WhoSaysNothingKeepsNobodyOut) {
  Start({.max_connections = 4, .time_limit = std::chrono::hours(1)});
  std::deque<HttpClient> silent;
  for (int i = 0; i < 20; ++i) silent.emplace_back(address());
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_EQ(silent.front().ReadAll(), "") << "the oldest was closed";
  silent.back().Send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_THAT(silent.back().ReadAll(), StartsWith("HTTP/1.1 200 OK")) << "and the newest was not";
}

TEST_F(HttpServerTest, AnAddressIsOneThatIsFree) {
  const auto start = [](const std::string& address) {
    return HttpServer::Start({.listen = address}, [](const HttpRequest&) { return HttpAnswer(); })
        .status();
  };
  EXPECT_THAT(start("nowhere"),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("http: cannot listen on")));
  EXPECT_THAT(start(address()),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("http: cannot listen on")))
      << "somebody has it";
  EXPECT_THAT(start("127.0.0.1:0"), IsOk());
}

class HttpsServerTest : public HttpServerTest {
 protected:
  HttpsServerTest() {
    std::ofstream all(all_);
    for (const TestAuthority* one : {&replicas_, &clients_}) {
      all << std::ifstream(one->path()).rdbuf();
    }
  }

  TlsFiles Server(const std::string& name) const {
    TlsFiles files = replicas_.Issue(name, "IP:127.0.0.1");
    files.authority = all_;
    return files;
  }

  TlsFiles Client(const TestAuthority& authority, const std::string& names) const {
    TlsFiles files = authority.Issue("client", names);
    files.authority = replicas_.path();
    return files;
  }

  const VolatileDirectory directory_;
  const std::string all_ = directory_.path() + "/all.pem";
  const TestAuthority replicas_{directory_.path(), "replicas"};
  const TestAuthority clients_{directory_.path(), "clients"};
  const TestAuthority strangers_{directory_.path(), "strangers"};
};

TEST_F(HttpsServerTest, ShowsWhoAsks) {
  Start({.tls = Server("server")});
  const std::string request = "GET / HTTP/1.1\r\n\r\n";
  EXPECT_THAT(Ask(request, {.authority = replicas_.path()}), EndsWith(" uris "))
      << "without a certificate";
  EXPECT_THAT(Ask(request, Client(clients_, "URI:blixard:viewer,DNS:x,URI:b")),
              EndsWith(" uris blixard:viewer,b"));
  EXPECT_THAT(Ask(request, Client(strangers_, "URI:blixard:viewer")), Not(HasSubstr("200 OK")));
  EXPECT_THAT(Ask(request), Not(HasSubstr("200 OK"))) << "plain HTTP";
}

TEST_F(HttpsServerTest, NewCertificatesCountWithoutARestart) {
  const TlsFiles files = Server("server");
  Start({.tls = files});
  const std::string request = "GET / HTTP/1.1\r\n\r\n";
  EXPECT_THAT(Ask(request, {.authority = replicas_.path()}), HasSubstr("200 OK"));
  EXPECT_EQ(Ask(request, {.authority = strangers_.path()}), "");
  strangers_.Issue("server", "IP:127.0.0.1");
  while (Ask(request, {.authority = strangers_.path()}).empty()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  EXPECT_EQ(Ask(request, {.authority = replicas_.path()}), "");
}

TEST_F(HttpsServerTest, CertificatesMustBeGood) {
  TlsFiles files = Server("server");
  files.key = Server("other").key;
  EXPECT_THAT(HttpServer::Start({.listen = "127.0.0.1:0", .tls = files},
                                [](const HttpRequest&) { return HttpAnswer(); }),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("tls-key")));
}

}  // namespace
}  // namespace blixard::rpc
