// What a RaftServer refuses or reports without any option.
#include <glog/logging.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/planner.h"
#include "rpc/net/socket_address.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/multi_raft.h"
#include "rpc/transport/tcp_transport.h"
#include "tests/rpc/transport/server_group.h"

namespace blixard::rpc {
namespace {

// Numbers the requests of a term, which gives unique tokens only if BeginTerm comes once per term.
struct TokenPlanner final : raft::Planner {
  void BeginTerm(raft::Term now) override {
    term = now;
    next = 0;
  }
  void EndTerm() override {}
  size_t Plan(raft::LogIndex /*index*/, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override {
    absl::SleepFor(absl::Milliseconds(pause_ms.load()));
    ++uses[absl::StrCat(term.value, ".", ++next)];
    payload.Resize(0);
    return raft::AppendPassThroughRequests(requests.first(1), payload);
  }

  raft::Term term;
  uint64_t next = 0;
  std::map<std::string, int> uses;  // of each token
  std::atomic<int> pause_ms = 5;
};

class ServerDefaultsTest : public ServerGroupTest {
 protected:
  ~ServerDefaultsTest() override { machines_.clear(); }

  TokenPlanner planner_;
};

TEST_F(ServerDefaultsTest, MembershipChangeDoesNotBeginThePlannersTermAgain) {
  options(1).planner = &planner_;
  Start(1, {1});
  std::atomic<bool> is_done = false;
  std::thread client([&] {
    while (!is_done) Write({1});
  });
  Await([&] { return count(1) > 5; });
  Change({1}, kAddLearner, 4);
  const uint64_t before = count(1);
  Await([&] { return count(1) > before + 5; });
  is_done = true;
  client.join();
  Stop(1);
  EXPECT_THAT(planner_.uses, testing::Each(testing::Pair(testing::_, 1)));
}

TEST_F(ServerDefaultsTest, PlanThatBlocksForAnElectionTimeoutIsLogged) {
  struct Sink final : google::LogSink {
    void send(google::LogSeverity /*severity*/, const char* /*path*/, const char* /*file*/,
              int /*line*/, const google::LogMessageTime& /*time*/, const char* text,
              size_t size) override {
      if (absl::StrContains({text, size}, "set ReplicaConfig::async_planning")) ++warnings;
    }
    std::atomic<int> warnings = 0;
  } sink;
  google::AddLogSink(&sink);
  options(1).planner = &planner_;
  planner_.pause_ms = 250;
  for (const bool is_async : {true, false}) {
    options(1).config.async_planning = is_async;
    Start(1, {1});
    Write({1});
    Stop(1);
    EXPECT_EQ(sink.warnings, is_async ? 0 : 1);
  }
  google::RemoveLogSink(&sink);
}

TEST_F(ServerDefaultsTest, AddingAVoterThatHasLostItsDataFails) {
  Found();
  Lead(1);
  LoseDisk(3);
  Start(3);
  const auto add = [&](uint64_t id) {
    for (const uint64_t at : {1, 2}) {
      if (replica(at).leader() != raft::ReplicaId{at}) continue;
      return raft::ChangeMembersAndWait(replica(at),
                                        {.changes = {{kAddVoter, raft::ReplicaId{id}}}});
    }
    return absl::UnavailableError("no leader");
  };
  absl::Status refusal;
  Await([&] { return absl::StrContains((refusal = add(3)).message(), "lost acknowledged"); });
  EXPECT_EQ(refusal.code(), absl::StatusCode::kFailedPrecondition);
  Await([&] { return add(2).ok(); });
}

constexpr raft::ClusterId kPlaintextCluster{1};
constexpr raft::ReplicaId kPlaintextSelf{1};

std::vector<absl::Status> ListenInPlaintext(const std::string& address, bool is_trusted) {
  const std::map<raft::ReplicaId, std::string> addresses = {{kPlaintextSelf, address}};
  std::vector<absl::Status> results = {TcpTransport::Listen({.cluster = kPlaintextCluster,
                                                             .self = kPlaintextSelf,
                                                             .addresses = addresses,
                                                             .trusted_network = is_trusted})
                                           .status(),
                                       GrpcTransport::Listen({.cluster = kPlaintextCluster,
                                                              .self = kPlaintextSelf,
                                                              .addresses = addresses,
                                                              .trusted_network = is_trusted})
                                           .status()};
  for (const auto network : {MultiRaftOptions::Network::kTcp, MultiRaftOptions::Network::kGrpc}) {
    results.push_back(MultiRaft::Start({.fleet = kPlaintextCluster,
                                        .self = kPlaintextSelf,
                                        .addresses = addresses,
                                        .network = network,
                                        .trusted_network = is_trusted})
                          .status());
  }
  return results;
}

bool AsksForTrust(const absl::Status& status) {
  return absl::IsInvalidArgument(status) &&
         absl::StrContains(status.message(), "use TLS, or set trusted_network");
}

TEST(PlaintextListenerTest, IsRefusedBeyondLoopback) {
  for (const char* address : {"0.0.0.0:0", "[::]:0", "192.0.2.1:7000"}) {
    EXPECT_THAT(ListenInPlaintext(address, false), testing::Each(testing::Truly(AsksForTrust)))
        << address;
  }
}

TEST(PlaintextListenerTest, NeedsNoOptionOnLoopback) {
  for (const char* address : {"127.0.0.1:0", "localhost:0"})
    EXPECT_THAT(ListenInPlaintext(address, false), testing::Each(absl::OkStatus())) << address;
  // The machine may have no IPv6.
  EXPECT_THAT(ListenInPlaintext("[::1]:0", false),
              testing::Each(testing::Not(testing::Truly(AsksForTrust))));
}

// The address is not this machine's, so the test opens no port.
TEST(PlaintextListenerTest, TrustedNetworkGetsAsFarAsTheSocket) {
  EXPECT_THAT(ListenInPlaintext("192.0.2.1:7000", true),
              testing::Each(testing::Not(testing::Truly(AsksForTrust))));
}

TEST(PlaintextListenerTest, NameOfLoopbackThatWouldListenEverywhereIsRefused) {
  const absl::Status status =
      TcpTransport::Listen(
          {.cluster = kPlaintextCluster,
           .self = kPlaintextSelf,
           .addresses = {{kPlaintextSelf, "first.invalid:7000"},
                         {raft::ReplicaId{2}, "second.invalid:7000"}},
           .find_addresses = [](const std::string&) { return FindAddresses("127.0.1.1:7000", 0); }})
          .status();
  EXPECT_TRUE(AsksForTrust(status)) << status;
}

}  // namespace
}  // namespace blixard::rpc
