// Host 1 is a MultiRaft with mutual TLS. Its peer is another one, or a bare transport that shows
// which connections it accepts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/multi_raft.h"
#include "rpc/transport/peer_transport.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

class MultiRaftTlsTest : public ::testing::Test {
 protected:
  static constexpr raft::ClusterId kGroup{3};
  static constexpr raft::ReplicaId kFirst{1}, kSecond{2};

  struct EmptyState final : raft::StringStateMachine {
    std::string CarryOut(absl::string_view) override { return ""; }
    std::string Save() override { return ""; }
    absl::Status Load(absl::string_view) override { return absl::OkStatus(); }
  };

  MultiRaftTlsTest() {
    std::ofstream(bundle_) << std::ifstream(replicas_.path()).rdbuf()
                           << std::ifstream(clients_.path()).rdbuf();
    std::ofstream(crl_) << replicas_.Crl({});
  }

  static bool WaitFor(const std::function<bool()>& holds) {
    for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
      if (holds()) return true;
      absl::SleepFor(absl::Milliseconds(10));
    }
    return false;
  }

  ServerTls TlsOf(const TestAuthority& issuer, const std::string& name,
                  const std::string& names = "IP:127.0.0.1") const {
    ServerTls tls = {.mode = TlsMode::kOnly,
                     .files = issuer.Issue(name, names),
                     .peer_authority = replicas_.path()};
    tls.files.authority = bundle_;
    tls.files.crl = crl_;
    return tls;
  }

  std::shared_ptr<raft::Replica> StartHost(raft::ReplicaId id, const ServerTls& tls) {
    options_.self = id;
    options_.tls = tls;
    return hosts_.emplace_back(MultiRaft::Start(options_).value())
        ->AddGroup(
            {.cluster = kGroup,
             .id = id,
             .voters = {kFirst, kSecond},
             .priority = id == kFirst ? raft::kHighestPriority : 0},
            {.directory = absl::StrCat(directory_.path(), "/", hosts_.size()), .reserve_bytes = 0},
            {states_.emplace_back()}, [](const absl::Status&) {})
        .value();
  }

  PeerTransport Connect(const ServerTls& tls) {
    return {options_.fleet, kSecond, options_.addresses, [this](raft::ReplicaId) { ++breaks_; },
            tls};
  }

  // Each heartbeat that gets through raises the term of host 1.
  bool HeartbeatUntil(PeerTransport& peer, const std::function<bool()>& holds) {
    return WaitFor([&] {
      raft::Message heartbeat;
      heartbeat.cluster = kGroup;
      heartbeat.from = kSecond;
      heartbeat.to = kFirst;
      heartbeat.term = {++term_};
      peer.Send(heartbeat);
      peer.Flush();
      return holds();
    });
  }

  const VolatileDirectory directory_;
  const TestAuthority replicas_{directory_.path(), "replicas"};
  const TestAuthority clients_{directory_.path(), "clients"};
  const std::string bundle_ = directory_.path() + "/bundle.pem";
  const std::string crl_ = directory_.path() + "/crl.pem";
  MultiRaftOptions options_ = {
      .fleet = raft::ClusterId{9},
      .self = kFirst,
      .addresses = {{kFirst, TcpSocket::Listen("127.0.0.1:0")->LocalAddress()},
                    {kSecond, TcpSocket::Listen("127.0.0.1:0")->LocalAddress()}},
      .network = MultiRaftOptions::Network::kGrpc};
  std::atomic<int> breaks_ = 0;
  uint64_t term_ = 0;
  std::list<EmptyState> states_;
  std::list<std::unique_ptr<MultiRaft>> hosts_;
};

TEST_F(MultiRaftTlsTest, HostsWithReplicaCertificatesCommit) {
  const auto leader = StartHost(kFirst, TlsOf(replicas_, "one"));
  StartHost(kSecond, TlsOf(replicas_, "two"));
  EXPECT_TRUE(WaitFor([&] { return raft::ProposeAndWait(*leader, "x").ok(); }));
}

TEST_F(MultiRaftTlsTest, MigratingHostCommitsWithAPlaintextOne) {
  ServerTls migrating = TlsOf(replicas_, "one");
  migrating.mode = TlsMode::kBoth;
  const auto leader = StartHost(kFirst, migrating);
  StartHost(kSecond, {});
  EXPECT_TRUE(WaitFor([&] { return raft::ProposeAndWait(*leader, "x").ok(); }));
}

TEST_F(MultiRaftTlsTest, OnlyAReplicaCertificateReachesAGroup) {
  const auto replica = StartHost(kFirst, TlsOf(replicas_, "one"));
  const TestAuthority unknown(directory_.path(), "unknown");
  for (const ServerTls& tls : {ServerTls{}, TlsOf(unknown, "foreign"), TlsOf(clients_, "client"),
                               TlsOf(replicas_, "operator", "IP:127.0.0.1,URI:blixard:operator")}) {
    SCOPED_TRACE(tls.files.certificate);
    breaks_ = 0;
    PeerTransport peer = Connect(tls);
    ASSERT_TRUE(HeartbeatUntil(peer, [&] { return breaks_ >= 2; }));
    ASSERT_EQ(replica->Status().node.term.value, 0);
  }
  PeerTransport peer = Connect(TlsOf(replicas_, "two"));
  EXPECT_TRUE(HeartbeatUntil(peer, [&] { return replica->Status().node.term.value > 0; }));
}

TEST_F(MultiRaftTlsTest, RevocationEndsAnOpenConnectionUntilTheCertificateIsRenewed) {
  const auto replica = StartHost(kFirst, TlsOf(replicas_, "one"));
  const ServerTls tls = TlsOf(replicas_, "two");
  PeerTransport peer = Connect(tls);
  ASSERT_TRUE(HeartbeatUntil(peer, [&] { return replica->Status().node.term.value > 0; }));
  std::ofstream(crl_ + ".next") << replicas_.Crl({tls.files.certificate});
  std::filesystem::rename(crl_ + ".next", crl_);
  ASSERT_TRUE(HeartbeatUntil(
      peer, [&] { return absl::StrContains(peer.ConnectionErrors()[kFirst], "revoked"); }));
  const uint64_t revoked_at = term_;
  TlsOf(replicas_, "two");
  EXPECT_TRUE(HeartbeatUntil(peer, [&] { return replica->Status().node.term.value > revoked_at; }));
}

TEST_F(MultiRaftTlsTest, RefusesOptionsThatItCannotHonour) {
  using Options = MultiRaftOptions;
  options_.tls = TlsOf(replicas_, "one");
  const auto expect_refusal = [&](const char* reason, void (*change)(Options&)) {
    Options changed = options_;
    change(changed);
    const absl::Status started = MultiRaft::Start(changed).status();
    EXPECT_TRUE(absl::IsInvalidArgument(started)) << started;
    EXPECT_THAT(started.ToString(), testing::HasSubstr(reason));
  };
  expect_refusal("kGrpc", [](Options& o) { o.network = Options::Network::kTcp; });
  expect_refusal("tls:", [](Options& o) { o.tls.mode = TlsMode::kOff; });
  expect_refusal("tls:", [](Options& o) {
    o.network = Options::Network::kTcp;
    o.tls.mode = TlsMode::kOff;
  });
  expect_refusal("tls-peer-ca", [](Options& o) { o.tls.peer_authority.clear(); });
  expect_refusal("tls-key", [](Options& o) { o.tls.files.key += ".missing"; });
  expect_refusal("tls-crl", [](Options& o) { o.tls.files.crl += ".missing"; });
  expect_refusal("tokens", [](Options& o) { o.tls.tokens = "tokens"; });
  expect_refusal("tokens", [](Options& o) { o.tls.files.token = "token"; });
}

}  // namespace
}  // namespace blixard::rpc
