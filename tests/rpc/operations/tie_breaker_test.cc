// A service whose replica 3 is a tie-breaker. Replica 1 votes, but cannot lead, because its disk is
// full.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "rpc/client/replica_client.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/operations/operations_cluster.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

class TieBreakerServiceTest : public testing::Test {
 protected:
  using Clock = std::chrono::steady_clock;
  static constexpr size_t kFull = 0, kVoter = 1, kTieBreaker = 2;
  // Ten election timeouts, less a margin for the rounding to ticks.
  static constexpr std::chrono::milliseconds kFirstBackoff{9'500};

  TieBreakerServiceTest() {
    for (size_t i = 0; i < options_.size(); ++i) {
      options_[i] = {.id = IdOf(i),
                     .peers = {{IdOf(0), Reserve(0)}, {IdOf(1), Reserve(1)}, {IdOf(2), Reserve(2)}},
                     .data_directory = absl::StrCat(directory_.path(), "/", i),
                     .reuse_port = true,
                     .election_ticks = 20,
                     .hand_over_ms = 0,
                     .tie_breaker = i == kTieBreaker};
    }
    options_[kFull].disk_reserve_mib = 1 << 20;
  }
  ~TieBreakerServiceTest() override { test_has_ended_.Notify(); }

  static raft::ReplicaId IdOf(size_t replica) { return raft::ReplicaId{replica + 1}; }

  // Returns the same address for the same slot. Nothing listens there yet.
  std::string Reserve(size_t slot) {
    std::optional<ReservedPort>& port = ports_.at(slot);
    if (!port) port.emplace(ReservedPort::Take().value());
    return port->address();
  }

  void Start(size_t replica) {
    services_.at(replica) = EmbeddedService::Start(options_.at(replica), nullptr).value();
  }
  bool Leads(size_t replica) const { return services_[kTieBreaker]->leader() == IdOf(replica); }
  static bool ReachesLevel(TextClient& client) {
    return Eventually([&] { return client.Try<v1::PauseFencingRequest>("resume: true").ok(); });
  }

  // Waits until kVoter has given up the leadership and got it again. Returns an upper bound of the
  // tie-breaker's time as the leader, so a busy machine cannot make the result too short.
  //
  // kVoter may lead too briefly for a poll to see it, but its election and the next take two terms.
  Clock::duration AwaitTieBreakersTurn() {
    ReplicaClient client(Reserve(kTieBreaker), absl::Minutes(1));
    v1::ReplicaStatus status;
    const auto tie_breaker_leads = [&] {
      const Clock::time_point now = Clock::now();
      const uint64_t previous_term = status.term();
      status = client.GetStatus().value();
      const bool leads = raft::ReplicaId{status.leader_id()} == IdOf(kTieBreaker);
      if (!leads || status.term() == previous_term) before_next_turn_ = now;
      return leads;
    };
    EXPECT_TRUE(Eventually(tie_breaker_leads));
    const Clock::time_point before = before_next_turn_;
    const uint64_t term = status.term();
    EXPECT_TRUE(Eventually([&] {
      if (tie_breaker_leads()) return status.term() >= term + 2;
      return raft::ReplicaId{status.leader_id()} == IdOf(kVoter);
    }));
    return Clock::now() - before;
  }

  const VolatileDirectory directory_;
  std::array<std::optional<ReservedPort>, 7> ports_;
  std::array<EmbeddedServiceOptions, 3> options_;
  absl::Notification test_has_ended_;
  std::atomic<int> commands_ = 0;
  Clock::time_point before_next_turn_ = Clock::now();
  std::array<std::unique_ptr<EmbeddedService>, 3> services_;  // last: their callbacks use the rest
};

TEST_F(TieBreakerServiceTest, AvoidsAVoterWithAStalledControllerTwiceAsLongEachTime) {
  options_[kVoter].fence_timeout_s = 1;
  options_[kVoter].stall_timeout_s = 2;
  options_[kVoter].fence = [this](const FenceRequest&) {
    test_has_ended_.WaitForNotification();
    return absl::CancelledError();
  };
  for (const size_t replica : {kTieBreaker, kVoter, kFull}) Start(replica);
  TextClient client(services_[kTieBreaker]->NewClient());
  ASSERT_TRUE(ReachesLevel(client));
  client.Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 3 mass_failure_percent: 100 }");
  ASSERT_TRUE(Eventually([this] { return Leads(kVoter); }));

  FakeGuests guests;
  const ClientOptions endpoints = {.endpoints = {Reserve(kTieBreaker), Reserve(kVoter)}};
  const FakeAgent alive(endpoints, "alive", guests);
  std::make_unique<FakeAgent>(endpoints, "dead", guests).reset();
  EXPECT_GE(AwaitTieBreakersTurn(), kFirstBackoff);
  EXPECT_GE(AwaitTieBreakersTurn(), 2 * kFirstBackoff);
}

TEST_F(TieBreakerServiceTest, AvoidsAVoterWhoseClientAddressIsUnreachable) {
  for (EmbeddedServiceOptions& options : options_)
    options.raft_addresses = {{IdOf(0), Reserve(3)}, {IdOf(1), Reserve(4)}, {IdOf(2), Reserve(5)}};
  options_[kVoter].listen = Reserve(6);
  for (const size_t replica : {kTieBreaker, kVoter, kFull}) Start(replica);
  ASSERT_TRUE(Eventually([this] { return Leads(kVoter); }));
  EXPECT_GE(AwaitTieBreakersTurn(), kFirstBackoff);
}

TEST_F(TieBreakerServiceTest, MaintenanceCommandWaitsForAnotherLeaderAndSaysSo) {
  for (const size_t replica : {kTieBreaker, kVoter, kFull}) {
    options_.at(replica).tie_breaker = true;
    Start(replica);
  }
  TextClient client(services_[kTieBreaker]->NewClient());
  ASSERT_TRUE(ReachesLevel(client));
  client.Do<v1::RegisterNodeRequest>("name: 'a' capacity { vcpu_milli: 1000 memory_mib: 1024 }");
  const auto started = client.Do<v1::StartMaintenanceRequest>("selector {} run_command: true");
  ASSERT_TRUE(Eventually([&] {
    const auto now =
        client.Try<v1::GetOperationRequest>(absl::StrCat("id: ", started.operation().id()));
    return now.ok() && absl::StrContains(now->operation().reason(), "the leader is a tie-breaker");
  }));

  services_[kVoter].reset();
  options_[kVoter].tie_breaker = false;
  options_[kVoter].maintain = [this](const MaintenanceRequest&) {
    ++commands_;
    return absl::OkStatus();
  };
  Start(kVoter);
  EXPECT_TRUE(Eventually([this] { return commands_ == 1; }));
}

}  // namespace
}  // namespace blixard::rpc
