#include "rpc/server/handshake_thread.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <array>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_replace.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/tls_session.h"
#include "rpc/server/connection_slots.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/new_connection.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/inherited_sockets.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

class HandshakeThreadTest : public ::testing::Test {
 protected:
  // The thread is held at its first plaintext connection until Resume.
  void Start(std::chrono::milliseconds timeout) {
    SSL_CTX_set_cert_cb(server_.get(), RecordHello, this);
    const auto hold = [this](const NewConnection& /*ready*/) {
      paused_.set_value();
      resumed_.get_future().wait();
    };
    thread_ = HandshakeThread::Start(
                  {.allows_plaintext = true, .timeout = timeout, .on_ready = hold}, load_)
                  .value();
  }
  void StartPaused() {
    Start(std::chrono::hours(1));
    const TcpSocket plaintext = Connect("PRI");
    paused_.get_future().wait();
  }
  void Resume() { resumed_.set_value(); }

  TcpSocket Connect(const std::string& first_bytes) {
    std::array<int, 2> ends{};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
    EXPECT_GE(send(ends[0], first_bytes.data(), first_bytes.size(), 0), 0);
    thread_->Take(NewConnection(slots_.Acquire(TcpSocket(ends[1]))), server_);
    return TcpSocket(ends[0]);
  }

  std::string PeerHello(const std::string& server_name) const {
    std::string hello;
    TlsSession(ContextFor(TlsContext::Use::kPeer), server_name).TakeOutput(hello);
    return hello;
  }
  std::string ClientHello(const std::string& server_name) const {
    const std::string other(kPeerProtocol.size(), 'x');
    return absl::StrReplaceAll(PeerHello(server_name), {{kPeerProtocol, other}});
  }

  // Waits for the server. False: it has closed the connection.
  static bool GetsReply(const TcpSocket& client) {
    char byte = 0;
    ssize_t size = 0;
    while ((size = recv(client.fd(), &byte, 1, 0)) < 0) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return size == 1;
  }

  std::shared_ptr<SSL_CTX> ContextFor(TlsContext::Use use) const {
    TlsFiles files = files_;
    files.authority = authority_.path();
    return TlsContext::Open(files, use).value()->Get();
  }

  static int RecordHello(SSL* ssl, void* self) {
    auto& test = *static_cast<HandshakeThreadTest*>(self);
    test.started_.emplace_back(SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name));
    if (test.started_.back() == "slow") std::this_thread::sleep_for(std::chrono::seconds(1));
    return 1;
  }

  const VolatileDirectory directory_;
  const TestAuthority authority_{directory_.path(), "authority"};
  const TlsFiles files_ = authority_.Issue("replica", "IP:127.0.0.1");
  const std::shared_ptr<SSL_CTX> server_ = ContextFor(TlsContext::Use::kGrpc);
  LoadMeter load_;
  ConnectionSlots slots_{100, {}, load_};
  std::promise<void> paused_;
  std::promise<void> resumed_;
  std::vector<std::string> started_;  // server names; read it after the thread has stopped
  std::unique_ptr<HandshakeThread> thread_;
};

TEST_F(HandshakeThreadTest, PeersStartFirstAndThenTheNewestClient) {
  StartPaused();
  const std::array clients = {Connect(ClientHello("old")), Connect(PeerHello("peer")),
                              Connect(ClientHello("new"))};
  Resume();
  for (const TcpSocket& client : clients) EXPECT_TRUE(GetsReply(client));
  thread_.reset();
  EXPECT_THAT(started_, ::testing::ElementsAre("peer", "new", "old"));
  EXPECT_EQ(load_.Sample().queued_handshakes, 0U);
}

TEST_F(HandshakeThreadTest, BacklogIsAnOverloadAndAbandonedHandshakesCostNothing) {
  const auto begin = LoadMeter::Clock::now();
  StartPaused();
  const TcpSocket waiting = Connect(ClientHello("waiting"));
  Connect(ClientHello("abandoned"));
  const TcpSocket slow = Connect(ClientHello("slow"));
  EXPECT_FALSE(load_.IsOverloaded(begin));
  Resume();
  EXPECT_TRUE(GetsReply(waiting));
  thread_.reset();
  EXPECT_THAT(started_, ::testing::ElementsAre("slow", "waiting"));
  EXPECT_EQ(load_.Sample().dropped_handshakes, 1U);
  EXPECT_TRUE(load_.IsOverloaded(begin));
}

TEST_F(HandshakeThreadTest, AbandonedHandshakeLeavesThePollerAlthoughAChildHasIt) {
  Start(std::chrono::hours(1));
  const TcpSocket client = Connect(ClientHello("abandoned"));
  ASSERT_TRUE(GetsReply(client));
  const int polled = CountPolledDescriptors();
  const std::vector<TcpSocket> inherited = DuplicateSockets();
  shutdown(client.fd(), SHUT_RDWR);
  EXPECT_TRUE(AwaitPolledDescriptors(polled - 1));
}

TEST_F(HandshakeThreadTest, SilentClientTimesOutAndIsNoOverload) {
  const auto begin = LoadMeter::Clock::now();
  Start(std::chrono::seconds(2));
  EXPECT_FALSE(GetsReply(Connect("")));
  EXPECT_FALSE(load_.IsOverloaded(begin));
}

}  // namespace
}  // namespace blixard::rpc
