// Cases after gRPC's PROTOCOL-HTTP2.md, compression.md and statuscodes.md, frame by frame against
// both servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "tests/rpc/conformance/interop.pb.h"
#include "tests/rpc/conformance/interop_server.h"
#include "tests/rpc/conformance/raw_client.h"

namespace blixard::rpc {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class ProtocolTest : public ::testing::TestWithParam<ServerKind> {
 protected:
  void Connect(const ConnectionTimeouts& timeouts = {}) {
    server_ = InteropServer::Start(GetParam(), timeouts);
    client_ = std::make_unique<RawClient>(server_->address());
    client_->SendPreface();
  }
  // Runs `set_up`, which races with a server timeout. If a busy machine has used up half of that
  // timeout, starts over with a longer one, whatever the result was.
  void SetUpWithin(std::chrono::milliseconds timeout, const auto& set_up) {
    for (;; timeout *= 2) {
      const auto begin = std::chrono::steady_clock::now();
      set_up(timeout);
      if (std::chrono::steady_clock::now() - begin < timeout / 2 || timeout > 10s) return;
      client_.reset();
    }
  }

  bool is_ours() const { return GetParam() == ServerKind::kOurs; }
  std::string CallUnary() { return client_->Call("Unary", Framed("")).outcome; }

  std::unique_ptr<InteropServer> server_;
  std::unique_ptr<RawClient> client_;
};

struct Case {
  std::string name;
  std::string method = "Unary";
  std::string body = Framed("");
  RawClient::Headers headers = {};
  std::string want;
  std::string grpc_differs = {};  // the outcome on grpc::Server, where it is not `want`
};

// The rows with `grpc_differs` are intended differences, in which we follow the specification.
std::vector<Case> Cases() {
  return {
      {.name = "content subtype",
       .headers = {{"content-type", "application/grpc+proto"}},
       .want = "0"},
      {.name = "largest timeout", .headers = {{"grpc-timeout", "99999999H"}}, .want = "0"},
      {.name = "plain message with an encoding",
       .headers = {{"grpc-encoding", "gzip"}},
       .want = "0"},
      {.name = "unknown method", .method = "Missing", .want = "12"},
      {.name = "unknown service", .headers = {{":path", "/no.Such/Method"}}, .want = "12"},
      {.name = "unknown encoding",
       .body = Framed("x", 1),
       .headers = {{"grpc-encoding", "snappy"}},
       .want = "12",
       .grpc_differs = "13"},
      {.name = "malformed message", .body = Framed("\x0A\x7F"), .want = "13"},
      {.name = "no message", .body = "", .want = "13"},
      {.name = "compressed flag without an encoding", .body = Framed("x", 1), .want = "13"},
      {.name = "corrupt gzip",
       .body = Framed("xx", 1),
       .headers = {{"grpc-encoding", "gzip"}},
       .want = "13",
       .grpc_differs = "RST_STREAM 2"},
      {.name = "two messages in a unary call",
       .body = Framed("") + Framed(""),
       .want = "13",
       .grpc_differs = "0"},
      {.name = "two messages in a server stream",
       .method = "StreamOut",
       .body = Framed("") + Framed(""),
       .want = "13",
       .grpc_differs = "0"},
      {.name = "stream ends inside a message",
       .method = "Duplex",
       .body = Framed("abcd").substr(0, 7),
       .want = "13",
       .grpc_differs = "0"},
      {.name = "oversized headers", .headers = {{"x-long", std::string(20'000, 'a')}}, .want = "8"},
      {.name = "malformed timeout",
       .headers = {{"grpc-timeout", "soon"}},
       .want = "13",
       .grpc_differs = "0"},
      {.name = "other content type",
       .headers = {{"content-type", "text/plain"}},
       .want = "HTTP 415",
       .grpc_differs = "0"},
      {.name = "GET", .headers = {{":method", "GET"}}, .want = "HTTP 405", .grpc_differs = "2"},
  };
}

TEST_P(ProtocolTest, EachRequestGetsItsStatusAndTheConnectionSurvives) {
  Connect();
  for (const Case& c : Cases()) {
    SCOPED_TRACE(c.name);
    RawClient client(server_->address());
    client.SendPreface();
    EXPECT_EQ(client.Call(c.method, c.body, c.headers).outcome,
              is_ours() || c.grpc_differs.empty() ? c.want : c.grpc_differs);
    // grpc::Server can lose the connection after oversized headers.
    if (is_ours()) {
      EXPECT_EQ(client.Call("Unary", Framed("")).outcome, "0");
    }
  }
}

// gRPC's client does this, and the reset can overtake the headers of earlier calls.
TEST_P(ProtocolTest, CancellationBeforeTheHeadersFailsNoOtherCall) {
  Connect();
  const int32_t open = client_->Start("Unary");
  client_->Cancel(open + 4);
  EXPECT_EQ(CallUnary(), "0");
  client_->SendData(open, Framed(""));
  client_->HalfClose(open);
  EXPECT_EQ(client_->Await(open).outcome, "0");
}

TEST_P(ProtocolTest, ResponseHasTheRequiredHeaders) {
  Connect();
  RawClient::Response response = client_->Call("Unary", Framed(""));
  EXPECT_EQ(response.headers[":status"], "200");
  EXPECT_EQ(response.headers["content-type"], "application/grpc");
  EXPECT_THAT(response.headers["grpc-accept-encoding"], HasSubstr("gzip"));
  EXPECT_EQ(response.body, Framed(""));
}

TEST_P(ProtocolTest, MessagesAreIndependentOfFrameBoundaries) {
  Connect();
  const std::string two = Framed("\x0A\x01x") + Framed("\x0A\x01y");
  EXPECT_EQ(client_->Call("Duplex", two).body, two);
  const int32_t stream = client_->Start("Duplex");
  for (const char& byte : two) client_->SendData(stream, {&byte, 1});
  client_->HalfClose(stream);
  EXPECT_EQ(client_->Await(stream).body, two);
}

TEST_P(ProtocolTest, ServerEndsCallsAtTheirDeadline) {
  Connect();
  for (const char* method : {"Unary", "StreamOut", "Duplex"}) {
    const int32_t stream = client_->Start(method, {{"grpc-timeout", "100m"}});
    EXPECT_EQ(client_->Await(stream).outcome, "4") << method;
  }
  EXPECT_TRUE(server_->AwaitOpenStreams(0));
}

TEST_P(ProtocolTest, DeadlineEndsACallThatIsBlockedByFlowControl) {
  Connect();
  interop::Request request;
  request.set_padding(1 << 20);
  for (const char* method : {"Unary", "Duplex"}) {
    const auto response =
        client_->Call(method, Framed(request.SerializeAsString()), {{"grpc-timeout", "200m"}});
    EXPECT_THAT(response.outcome, ::testing::AnyOf("4", "RST_STREAM 8")) << method;
  }
}

TEST_P(ProtocolTest, ManyCancellationsLeaveOtherCallsOpen) {
  Connect();
  const int32_t open = client_->Start("Duplex");
  for (int i = 0; i < 3000; ++i) client_->Cancel(client_->Start("Unary"));
  EXPECT_EQ(CallUnary(), "0");
  client_->HalfClose(open);
  EXPECT_EQ(client_->Await(open).outcome, "0");
}

TEST_P(ProtocolTest, DisconnectEndsTheHandlers) {
  Connect();
  client_->Start("Duplex");
  ASSERT_TRUE(server_->AwaitOpenStreams(1));
  client_.reset();
  EXPECT_TRUE(server_->AwaitOpenStreams(0));
}

TEST_P(ProtocolTest, SilentClientIsClosedAfterTheHandshakeTimeout) {
  server_ = InteropServer::Start(GetParam(), {.handshake = 200ms});
  EXPECT_TRUE(RawClient(server_->address()).AwaitClose());
}

TEST_P(ProtocolTest, KeepaliveClosesOnlyAClientThatStopsAcknowledging) {
  RawClient::Frame ping;
  SetUpWithin(1900ms, [&](std::chrono::milliseconds timeout) {
    Connect({.keepalive_interval = 200ms, .keepalive_timeout = timeout});
    client_->Start("Duplex");
    ping = client_->AwaitFrame(NGHTTP2_PING).value_or(RawClient::Frame());
    ping.flags = NGHTTP2_FLAG_ACK;
    client_->Send(ping);
  });
  ASSERT_EQ(ping.type, NGHTTP2_PING);
  EXPECT_TRUE(client_->AwaitFrame(NGHTTP2_PING).has_value());
  EXPECT_TRUE(client_->AwaitClose());
  EXPECT_TRUE(server_->AwaitOpenStreams(0));
}

TEST_P(ProtocolTest, IdleConnectionGetsGoAway) {
  std::string outcome;
  SetUpWithin(1s, [&](std::chrono::milliseconds timeout) {
    Connect({.idle = timeout});
    outcome = CallUnary();
  });
  EXPECT_EQ(outcome, "0");
  EXPECT_TRUE(client_->AwaitFrame(NGHTTP2_GOAWAY).has_value());
  if (is_ours()) {
    EXPECT_TRUE(client_->AwaitClose());
  }  // grpc::Server first waits for a PING ack
}

TEST_P(ProtocolTest, GracefulStopSendsGoAwayAndCompletesOpenCalls) {
  Connect();
  const int32_t stream = client_->Start("Duplex");
  ASSERT_TRUE(server_->AwaitOpenStreams(1));
  const std::jthread stop([this] { server_->StopGracefully(); });
  EXPECT_TRUE(client_->AwaitFrame(NGHTTP2_GOAWAY).has_value());
  client_->SendData(stream, Framed(""));
  client_->HalfClose(stream);
  EXPECT_EQ(client_->Await(stream).outcome, "0");
  client_.reset();
}

// Intended difference: any keepalive interval works. grpc::Server disconnects with too_many_pings.
TEST_P(ProtocolTest, DifferenceInFrequentPings) {
  Connect();
  int acknowledged = 0;
  while (acknowledged < 20 && client_->Sync()) ++acknowledged;
  EXPECT_GE(acknowledged, 1);
  EXPECT_EQ(acknowledged == 20, is_ours());
}

// Intended difference: RFC 9113, section 8.2.1 forbids outer spaces, and grpc-js drops such a
// value.
TEST_P(ProtocolTest, DifferenceInOuterSpacesOfTheStatusMessage) {
  Connect();
  interop::Request request;
  request.set_code(5);
  request.set_message(" a b ");
  EXPECT_EQ(client_->Call("Unary", Framed(request.SerializeAsString())).headers["grpc-message"],
            is_ours() ? "%20a b%20" : " a b ");
}

INSTANTIATE_TEST_SUITE_P(Ours, ProtocolTest, ::testing::Values(ServerKind::kOurs));
INSTANTIATE_TEST_SUITE_P(Grpc, ProtocolTest, ::testing::Values(ServerKind::kGrpc));

}  // namespace
}  // namespace blixard::rpc
