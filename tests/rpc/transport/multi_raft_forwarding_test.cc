// Proposals at any replica, with real threads, sessions and both transports.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/session_planner.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/multi_raft.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

// A request is a number. Its outcome is the count of requests, padded to that many bytes.
class PaddedCount final : public raft::StringStateMachine {
 public:
  std::atomic<int> count = 0;

 private:
  std::string CarryOut(absl::string_view request) override {
    std::string outcome = absl::StrCat(++count);
    outcome.resize(std::stoul(std::string(request)), ' ');
    return outcome;
  }
  std::string Save() override { return absl::StrCat(count.load()); }
  absl::Status Load(absl::string_view saved) override {
    count = std::stoi(std::string(saved));
    return absl::OkStatus();
  }
};

class MultiRaftForwardingTest : public ::testing::TestWithParam<MultiRaftOptions::Network> {
 protected:
  struct Host {
    PaddedCount state;
    raft::SessionStateMachine sessions{state, {}};
    raft::SessionPlanner planner{sessions};
    std::unique_ptr<MultiRaft> process;
    std::shared_ptr<raft::Replica> replica;
  };

  // The first host leads, and takes smaller requests than the others.
  void SetUp() override {
    MultiRaftOptions options = {.fleet = raft::ClusterId{1}, .network = GetParam()};
    raft::ReplicaConfig config = {.cluster = raft::ClusterId{7}, .forwards_proposals = true};
    {
      std::vector<TcpSocket> held;
      for (const uint64_t id : {1, 2, 3}) {
        held.push_back(TcpSocket::Listen("127.0.0.1:0").value());
        options.addresses[config.voters.emplace_back(raft::ReplicaId{id})] =
            held.back().LocalAddress();
      }
    }
    for (size_t i = 0; i < hosts_.size(); ++i) {
      Host& host = hosts_.at(i);
      options.self = config.id = config.voters[i];
      config.priority = i == 0 ? raft::kHighestPriority : 0;
      config.max_request_bytes = i == 0 ? 100 : 4096;
      host.process = MultiRaft::Start(options).value();
      host.replica =
          host.process
              ->AddGroup(config,
                         {.directory = absl::StrCat(directory_.path(), "/", i),
                          .reserve_bytes = 0,
                          .segment_bytes = 1 << 20},
                         {.state_machine = host.sessions, .planner = &host.planner}, nullptr)
              .value();
    }
    client_ = raft::DecodeSessionOutcome(Send(1, {}).value()).value().client;
  }

  // Retries while there is no leader.
  absl::StatusOr<std::string> Send(size_t host, const raft::SessionRequest& request) {
    std::string bytes;
    raft::EncodeSessionRequest(request, bytes);
    const absl::Time deadline = absl::Now() + absl::Minutes(1);
    absl::StatusOr<std::string> outcome;
    while (absl::IsFailedPrecondition(
               (outcome = raft::ProposeAndWait(*hosts_.at(host).replica, bytes)).status()) &&
           absl::Now() < deadline)
      absl::SleepFor(absl::Milliseconds(5));
    return outcome;
  }

  absl::StatusOr<std::string> Send(size_t host, uint64_t sequence, absl::string_view payload) {
    absl::StatusOr<std::string> bytes =
        Send(host, {.id = raft::RequestId{client_, {sequence}}, .payload = payload});
    if (!bytes.ok()) return bytes;
    return std::string(raft::DecodeSessionOutcome(*bytes).value().outcome);
  }

  VolatileDirectory directory_;
  std::array<Host, 3> hosts_;
  raft::ClientId client_{};
};

TEST_P(MultiRaftForwardingTest, RequestIsAppliedOnceWhereverItIsSentAndItsCallerReadsIt) {
  for (const size_t host : {1, 2, 0}) {
    EXPECT_EQ(Send(host, 1, "1").value_or("none"), "1");
    ASSERT_EQ(raft::AwaitReadable(*hosts_.at(host).replica), absl::OkStatus());
    EXPECT_EQ(hosts_.at(host).state.count, 1);
  }
}

TEST_P(MultiRaftForwardingTest, CallerGetsTheLeadersRefusal) {
  const absl::Status refused = Send(1, 1, std::string(200, '0')).status();
  EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), ::testing::HasSubstr("want 1 to 100 bytes"));
}

TEST_P(MultiRaftForwardingTest, OutcomeAboveTheLimitEndsAsUnknown) {
  EXPECT_EQ(Send(1, 1, "65000").value_or("").size(), 65'000U);
  const absl::Status large = Send(1, 2, "66000").status();
  EXPECT_TRUE(absl::IsUnknown(large)) << large;
  EXPECT_THAT(std::string(large.message()), ::testing::HasSubstr("was applied"));
  EXPECT_EQ(hosts_[0].state.count, 2);
}

INSTANTIATE_TEST_SUITE_P(Transports, MultiRaftForwardingTest,
                         ::testing::Values(MultiRaftOptions::Network::kTcp,
                                           MultiRaftOptions::Network::kGrpc));

}  // namespace
}  // namespace blixard::rpc
