// The peer client against scripted HTTP/2 frames, on virtual time.
#include "rpc/transport/grpc_wire.h"

#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <chrono>
#include <string>

#include "rpc/transport/keepalive.h"

namespace blixard::rpc {
namespace {

using namespace std::literals;

std::string Frame(char type, char flags, char stream, const std::string& payload = "") {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
         payload;
}

// An HPACK literal without indexing.
std::string Header(const std::string& name, const std::string& value) {
  return "\0"s + static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
}

std::string Goaway(char last_stream, char code) {
  return Frame(NGHTTP2_GOAWAY, 0, 0, {0, 0, 0, last_stream, 0, 0, 0, code});
}

// Receive and Tick return the error message, which is empty while the connection lives.
class GrpcWireTest : public ::testing::Test {
 protected:
  void SetUp() override { Connect(); }

  void Connect() {
    wire_.Begin(output_);
    EXPECT_EQ(Receive(Frame(NGHTTP2_SETTINGS, 0, 0) + settings_ack_), "");
    EXPECT_EQ(Tick(0s), "");
  }

  std::string Respond(const std::string& status, const std::string& body) {
    return Receive(Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1, Header(":status", status)) +
                   Frame(NGHTTP2_DATA, 0, 1, body));
  }

  void Greet() {
    EXPECT_EQ(Respond("200", "\0\0\0\0\4\x08\5\x10\2"s), "");  // cluster 5, replica 2
    EXPECT_TRUE(wire_.is_established());
    EXPECT_EQ(Tick(0s), "");
  }

  std::string Receive(const std::string& bytes) {
    return std::string(wire_.Receive(bytes, output_).message());
  }

  std::string Tick(std::chrono::seconds elapsed) {
    output_.clear();
    return std::string(wire_.Tick(now_ += elapsed, output_).message());
  }

  const std::string settings_ack_ = Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0);
  GrpcWire wire_{{.cluster = raft::ClusterId{5}, .peer = raft::ReplicaId{2}, .address = "peer:1"}};
  Keepalive::Time now_;
  std::string output_;
};

TEST_F(GrpcWireTest, HelloTimesOutDespiteOtherFrames) {
  EXPECT_EQ(Tick(Keepalive::kHandshakeTimeout - 1s), "");
  EXPECT_EQ(Receive(Frame(NGHTTP2_PING, 0, 0, "12345678")), "");
  EXPECT_EQ(Tick(1s), "timed out waiting for the peer's hello");
}

TEST_F(GrpcWireTest, UnacknowledgedProbeEndsOnlyThatConnection) {
  Greet();
  EXPECT_EQ(Tick(Keepalive::kIdleTime), "");
  EXPECT_EQ(output_, Frame(NGHTTP2_SETTINGS, 0, 0));
  EXPECT_EQ(Tick(Keepalive::kProbeTimeout - 1s), "");
  EXPECT_EQ(output_, "");
  EXPECT_EQ(Tick(1s), "keepalive timed out");
  Connect();
  Greet();
}

TEST_F(GrpcWireTest, AcknowledgedProbeKeepsConnection) {
  Greet();
  EXPECT_EQ(Tick(Keepalive::kIdleTime), "");
  EXPECT_EQ(Receive(settings_ack_), "");
  EXPECT_EQ(Tick(Keepalive::kProbeTimeout), "");
}

TEST_F(GrpcWireTest, CallContinuesAfterGracefulGoaway) {
  Greet();
  EXPECT_EQ(Receive(Goaway(1, NGHTTP2_NO_ERROR)), "");
  wire_.Send("message", output_);
  EXPECT_TRUE(output_.ends_with("message"));
}

TEST_F(GrpcWireTest, GoawayWithErrorOrBeforeCallEndsConnection) {
  EXPECT_EQ(Receive(Goaway(0, NGHTTP2_NO_ERROR)), "the peer ended the call: GOAWAY NO_ERROR");
  Connect();
  EXPECT_EQ(Receive(Goaway(1, NGHTTP2_ENHANCE_YOUR_CALM)),
            "the peer ended the call: GOAWAY ENHANCE_YOUR_CALM");
}

TEST_F(GrpcWireTest, TrailersWithoutResetEndConnection) {
  Greet();
  EXPECT_EQ(Receive(Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM, 1,
                          Header("grpc-status", "16") + Header("grpc-message", "expired"))),
            "the peer ended the call: expired");
}

TEST_F(GrpcWireTest, ProtocolErrorEndsConnection) {
  EXPECT_EQ(Receive(Frame(NGHTTP2_PING, 0, 1, "12345678")), "HTTP/2: protocol error");
}

TEST_F(GrpcWireTest, ProxyErrorPageIsReportedByStatus) {
  EXPECT_EQ(Respond("502", "<html>Bad Gateway"), "HTTP status 502");
}

TEST(KeepaliveOverdueTest, UnansweredProbeIsOverdueBeforeItTimesOut) {
  Keepalive keepalive;
  keepalive.OnHandshakeDone();
  keepalive.Tick({});
  const Keepalive::Time sent(Keepalive::kIdleTime);
  ASSERT_EQ(keepalive.Tick(sent), Keepalive::Action::kSendProbe);
  EXPECT_FALSE(keepalive.IsOverdue(sent));
  EXPECT_TRUE(keepalive.IsOverdue(sent + Keepalive::kProbeOverdue));
  keepalive.OnReceived();
  EXPECT_FALSE(keepalive.IsOverdue(sent + Keepalive::kProbeOverdue));
}

}  // namespace
}  // namespace blixard::rpc
