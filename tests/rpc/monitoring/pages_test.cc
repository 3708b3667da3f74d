#include "rpc/monitoring/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "raft/runtime/latency_histogram.h"
#include "raft/runtime/stage_latencies.h"
#include "rpc/monitoring/change_counts.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr auto kSecond = std::chrono::seconds(1);
const Pages::Clock::time_point kNow = Pages::Clock::time_point() + 1000 * kSecond;

// Replica 1 of 1, 2 and 3.
Reading Leading(const ChangeCounts* changes = nullptr) {
  Reading reading = {.changes = changes};
  raft::NodeStatus& node = reading.replica.node;
  node.id = raft::ReplicaId{1};
  node.leader = node.id;
  node.role = raft::Role::kLeader;
  node.last_index = raft::LogIndex{10};
  node.peers.resize(2);
  node.peers[0].id = raft::ReplicaId{2};
  node.peers[0].match = raft::LogIndex{7};
  node.peers[0].recent_active = true;
  node.peers[1].id = raft::ReplicaId{3};
  node.peers[1].match = node.last_index;
  return reading;
}

class PagesTest : public ::testing::Test {
 protected:
  HttpAnswer Ask(const std::string& path, std::chrono::seconds later = {}) {
    return pages_.Answer({.path = path}, kNow + later);
  }

  Pages pages_{{}, nullptr};
};

TEST_F(PagesTest, OverloadFailsOnlyItsOwnProbe) {
  EXPECT_EQ(Ask("/readyz/connections").text, "connections: no: the replica is starting\n");
  Reading reading = Leading();
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/readyz/connections").status, 200u);
  reading.server.overload = absl::ResourceExhaustedError("full");
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/readyz/connections").status, 503u);
  EXPECT_EQ(Ask("/readyz/connections").text, "connections: no: full\n");
  EXPECT_EQ(Ask("/readyz").status, 200u);
}

TEST_F(PagesTest, ReadinessSaysWhatIsServedAndWhyTheRestIsNot) {
  EXPECT_EQ(Ask("/readyz").text,
            "reads: no: the replica is starting\nwrites: no: the replica is starting\n");
  EXPECT_EQ(Ask("/readyz").status, 503u);
  EXPECT_EQ(Ask("/healthz").status, 200u) << "it reads its log";
  Reading reading = Leading();
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/readyz").text, "reads: yes\nwrites: yes\n");
  EXPECT_EQ(Ask("/readyz/writes").status, 200u);

  reading.replica.node.leader = raft::ReplicaId{2};
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/readyz").text, "reads: yes\nwrites: no: replica 2 is the leader\n");
  EXPECT_EQ(Ask("/readyz").status, 200u);
  EXPECT_EQ(Ask("/readyz/writes").status, 503u);

  reading.replica.node.leader = raft::kNoReplica;
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/readyz").status, 503u);
  EXPECT_EQ(Ask("/healthz").text, "runs: yes\n");

  reading.replica.failure = absl::DataLossError("fsync failed");
  pages_.Show(reading, kNow);
  EXPECT_EQ(Ask("/healthz").text, "runs: no: fsync failed\n");
  EXPECT_EQ(Ask("/healthz").status, 503u);
}

TEST_F(PagesTest, AReplicaThatNoLongerAnswersIsFirstNotReadyAndThenNotAlive) {
  pages_.Show(Leading(), kNow);
  EXPECT_EQ(Ask("/readyz", 5 * kSecond).status, 200u);
  EXPECT_THAT(Ask("/readyz", 6 * kSecond).text,
              HasSubstr("no: the replica has been unresponsive for 6"));
  EXPECT_EQ(Ask("/readyz", 6 * kSecond).status, 503u);
  EXPECT_EQ(Ask("/healthz", 30 * kSecond).status, 200u);
  EXPECT_EQ(Ask("/healthz", 31 * kSecond).status, 503u);
}

TEST_F(PagesTest, WhoStopsIsNotReady) {
  pages_.Show(Leading(), kNow);
  pages_.BeginStop();
  EXPECT_EQ(Ask("/readyz").text,
            "reads: no: the replica is shutting down\nwrites: no: the replica is shutting down\n");
  EXPECT_EQ(Ask("/healthz").status, 200u);
}

TEST_F(PagesTest, FeedIsToldFromASnapshot) {
  ChangeCounts changes;
  Reading reading = Leading(&changes);
  for (raft::PeerStatus& peer : reading.replica.node.peers)
    peer.state = raft::ProgressState::kSnapshot;
  reading.replica.fed_peers = {raft::ReplicaId{3}};
  reading.replica.kept_log_bytes = 4096;
  pages_.Show(reading, kNow);
  const std::string text = Ask("/metrics").text;
  for (const char* const line : {
           "blixard_peer_catching_up{peer=\"2\",source=\"log\"} 0\n",
           "blixard_peer_catching_up{peer=\"2\",source=\"snapshot\"} 1\n",
           "blixard_peer_catching_up{peer=\"3\",source=\"log\"} 1\n",
           "blixard_peer_catching_up{peer=\"3\",source=\"snapshot\"} 0\n",
           "blixard_log_kept_bytes 4096\n",
       }) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

TEST_F(PagesTest, FiguresAreThoseOfTheReading) {
  ChangeCounts changes;
  changes.CountOutcome({.op = scheduler::RequestOp::kCreateVm}, "\x02");
  changes.CountRefusal(ChangeRefusal::kNotLeader);
  const auto histogram = std::make_unique<raft::LatencyHistogram>();
  histogram->Record(60'000);
  histogram->Record(2'000'000'000);
  Reading reading = Leading(&changes);
  reading.latencies[static_cast<size_t>(raft::Stage::kStore)] = histogram->Snapshot();
  pages_.Show(reading, kNow);
  const std::string text = Ask("/metrics").text;
  for (const char* const line : {
           "blixard_is_leader 1\n",
           "blixard_peer_lag_entries{peer=\"2\"} 3\n",
           "blixard_peer_lag_entries{peer=\"3\"} 0\n",
           "blixard_peer_active{peer=\"2\"} 1\n",
           "blixard_changes_total{kind=\"place_vm\",outcome=\"no_fit\"} 1\n",
           "blixard_changes_total{kind=\"other\",outcome=\"no_fit\"} 0\n",
           "blixard_changes_refused_total{reason=\"not_leader\"} 1\n",
           "blixard_proposal_stage_seconds_count{stage=\"store\"} 2\n",
           "blixard_proposal_stage_seconds_sum{stage=\"store\"} 2.00006\n",
           "blixard_proposal_stage_seconds_bucket{stage=\"store\",le=\"5e-05\"} 0\n",
           "blixard_proposal_stage_seconds_bucket{stage=\"store\",le=\"0.0001\"} 1\n",
           "blixard_proposal_stage_seconds_bucket{stage=\"store\",le=\"+Inf\"} 2\n",
       }) {
    EXPECT_THAT(text, HasSubstr(line));
  }
  reading.replica.node.term = raft::Term{9};
  pages_.Show(reading, kNow);
  EXPECT_THAT(Ask("/metrics").text, Not(HasSubstr("blixard_term 9\n"))) << "once a second";
  EXPECT_THAT(Ask("/metrics", kSecond).text, HasSubstr("blixard_term 9\n"));
}

TEST_F(PagesTest, OnlyMetricsWantARole) {
  Pages guarded({}, [](const std::vector<std::string>& uris, absl::string_view token) {
    if (token == "bad") return absl::UnauthenticatedError("invalid bearer token");
    const bool may_read = token == "good" || (!uris.empty() && uris.front() == "blixard:viewer");
    return may_read ? absl::OkStatus() : absl::PermissionDeniedError("");
  });
  const auto status = [&](HttpRequest request) { return guarded.Answer(request, kNow).status; };
  EXPECT_EQ(status({.path = "/healthz"}), 200u);
  EXPECT_EQ(status({.path = "/metrics"}), 401u);
  EXPECT_EQ(status({.path = "/metrics", .certificate_uris = {"blixard:tenant:blue"}}), 403u);
  EXPECT_EQ(status({.path = "/metrics", .certificate_uris = {"blixard:viewer"}}), 200u);
  EXPECT_EQ(status({.path = "/metrics", .bearer_token = "bad"}), 401u);
  EXPECT_EQ(status({.path = "/metrics", .bearer_token = "tenant"}), 403u);
  EXPECT_EQ(status({.path = "/metrics", .bearer_token = "good"}), 200u);
  EXPECT_EQ(status({.path = "/metric"}), 404u);
}

}  // namespace
}  // namespace blixard::rpc
