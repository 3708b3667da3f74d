// Three replicas of examples/cluster_daemon in one process, on a network that the tests can cut.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "examples/cluster_daemon/replicated_cluster.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::raft {
namespace {

using testing::StartsWith;

constexpr absl::string_view kLevelError = "error: moves need feature level 1";

std::string Labels(int count) {
  std::string labels;
  for (int i = 0; i < count; ++i)
    absl::StrAppend(&labels, " annotation-", 10 + i, "=some-ordinary-value");
  return labels;
}

bool Eventually(const std::function<bool()>& holds) {
  for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
    if (holds()) return true;
    absl::SleepFor(absl::Milliseconds(5));
  }
  return false;
}

struct EndCounter final : ProposalListener {
  void OnProposalEnd(const RaftProposal& /*proposal*/, ProposalEnd end) override {
    ++(end == ProposalEnd::kUnknown ? unknown : other);
  }
  std::atomic<int> unknown = 0;
  std::atomic<int> other = 0;
};

class ClusterDaemonTest : public testing::Test {
 protected:
  static constexpr std::array<uint64_t, 3> kIds = {1, 2, 3};

  // The replica `holding` keeps the group at level 0, like an older release.
  explicit ClusterDaemonTest(uint64_t holding = 0) {
    for (const uint64_t id : kIds) Start(id, /*holds_level=*/id == holding);
  }
  ~ClusterDaemonTest() override {
    for (const uint64_t id : kIds) Stop(id);
  }

  void Start(uint64_t id, bool holds_level = false) {
    Member& member = members_[id];
    member.on_disk =
        ReplicaOnDisk::Start(
            {.cluster = ClusterId{1},
             .id = ReplicaId{id},
             .voters = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}},
             .holds_level = holds_level,
             .snapshot_entries = 100},
            {.directory = absl::StrCat(directory_.path(), "/", id),
             .reserve_bytes = 0,
             .segment_bytes = 1 << 20},
            {.transport = network_, .state_machine = member.cluster, .planner = &member.cluster},
            [](const absl::Status& failure) { ADD_FAILURE() << failure; })
            .value();
    Connect(id);
  }
  void Stop(uint64_t id) {
    Disconnect(id);
    members_.erase(id);
  }
  void Connect(uint64_t id) { network_.Connect(ReplicaId{id}, replica(id)); }
  void Disconnect(uint64_t id) { network_.Disconnect(ReplicaId{id}); }
  Replica& replica(uint64_t id) { return members_.at(id).on_disk->replica(); }
  void Lead(uint64_t id) {
    ASSERT_TRUE(Eventually([&] { return TakeLeadershipAndWait(replica(id)).ok(); }));
  }

  // Retries at each replica, as a client does.
  std::string Ask(const std::string& request) {
    absl::StatusOr<std::string> response;
    Eventually([&] {
      for (const auto& [id, member] : members_) {
        response = ProposeAndWait(replica(id), request);
        if (response.ok()) return true;
      }
      return false;
    });
    return response.value();
  }

  // The level rises shortly after the members allow it.
  std::string AskAtLevel1(const std::string& request) {
    std::string response;
    Eventually([&] { return (response = Ask(request)) != kLevelError; });
    return response;
  }

  void RestartFromSnapshot(uint64_t id) {
    Ask("affinity filler");
    const uint64_t taken = replica(id).Status().counters.snapshots.taken;
    // The second snapshot has certainly begun after this call.
    ASSERT_TRUE(Eventually([&] {
      for (int i = 0; i < 20; ++i) Ask("affinity filler");
      return replica(id).Status().counters.snapshots.taken > taken + 1;
    }));
    Stop(id);
    Start(id);
  }

  std::string List(uint64_t id, const std::string& tenant = "") {
    EXPECT_TRUE(Eventually([&] { return AwaitReadable(replica(id)).ok(); }));
    return *members_.at(id).cluster.List(tenant);
  }
  void ExpectEverywhere(const std::string& vms, const std::string& tenant = "") {
    for (const uint64_t id : kIds) EXPECT_EQ(List(id, tenant), vms) << "replica " << id;
  }

  EndCounter ends_;

 private:
  struct Member {
    ReplicatedCluster cluster;
    std::unique_ptr<ReplicaOnDisk> on_disk;
  };

  const VolatileDirectory directory_;
  LocalTransport network_;
  std::map<uint64_t, Member> members_;
};

// Replicas that each placed the VMs would disagree here, because a snapshot lacks the learnt state.
TEST_F(ClusterDaemonTest, ReplicasAgreeAfterRestartsFromASnapshot) {
  for (int i = 0; i < 30; ++i) Ask(absl::StrCat("node n", i, " 48 192"));
  std::map<int, std::string> acknowledged;
  for (int id = 1; id <= 400; ++id) {
    const int vcpus = 1 << id * id % 7 % 4;
    acknowledged[id] =
        Ask(absl::StrCat("place v", id, " t", id % 3, " ", vcpus, " ", vcpus * (2 + id % 3))) +
        "\n";
    ASSERT_THAT(acknowledged[id], StartsWith(absl::StrCat("vm ", id, " v", id, " ")));
    if (id % 2 == 0) Ask(absl::StrCat("remove ", acknowledged.extract(id / 2).key()));
    if (id % 100 != 0) continue;
    const uint64_t restarted = id / 100 % 3 + 1;
    ASSERT_TRUE(
        Eventually([&] { return replica(restarted).Status().counters.snapshots.taken > 0; }));
    Stop(restarted);
    Start(restarted);
    Lead(restarted);
  }
  std::string vms;
  for (const auto& [id, vm] : acknowledged) vms += vm;
  ExpectEverywhere(vms);
}

TEST_F(ClusterDaemonTest, RetriedRequestTakesEffectOnce) {
  const std::vector<std::string> requests = {"node a 8 16", "place web acme 2 4",
                                             "place db acme 2 4", "remove 1"};
  uint64_t next_leader = 0;
  for (const std::string& request : requests) {
    const std::string response = Ask(request);
    EXPECT_THAT(response, testing::Not(StartsWith("error")));
    EXPECT_EQ(Ask(request), response);
    Lead(next_leader++ % 3 + 1);
    EXPECT_EQ(Ask(request), response) << "at another leader";
  }
  EXPECT_EQ(Ask("place web acme 6 4"), "vm 3 web acme 6 4 a") << "all other capacity is free";
  EXPECT_EQ(Ask("remove 1"), "removed 1");
  ExpectEverywhere("vm 2 db acme 2 4 a\nvm 3 web acme 6 4 a\n");
}

TEST_F(ClusterDaemonTest, PlansOfADeposedLeaderLeaveNoTrace) {
  Ask("node a 8 16");
  // On a busy machine, the leader can step down before it has planned both requests.
  for (int attempt = 0; ends_.unknown != 2; ++attempt) {
    ASSERT_LT(attempt, 20);
    ends_.unknown = ends_.other = 0;
    Lead(1);
    if (!ProposeAndWait(replica(1), "node a 8 16").ok()) continue;
    for (const uint64_t id : kIds) Disconnect(id);
    for (const char* request : {"place lost-1 acme 4 4", "place lost-2 acme 4 4"}) {
      auto proposal = AcquireRaftProposal();
      proposal->request = request;
      proposal->listener = &ends_;
      if (!replica(1).Propose(proposal).ok()) ++ends_.other;
    }
    ASSERT_TRUE(Eventually([&] { return ends_.unknown + ends_.other == 2; }));
    Connect(2);
    Connect(3);
    EXPECT_EQ(Ask("place kept acme 3 4"), "vm 1 kept acme 3 4 a");
    Connect(1);
  }
  Lead(1);
  EXPECT_EQ(Ask("place lost-2 acme 4 4"), "vm 2 lost-2 acme 4 4 a");
  EXPECT_THAT(Ask("place lost-1 acme 4 4"), StartsWith("error: 0 of 1 nodes fit"));
  ExpectEverywhere("vm 1 kept acme 3 4 a\nvm 2 lost-2 acme 4 4 a\n");
}

TEST_F(ClusterDaemonTest, CachedListsFollowEveryChange) {
  Ask("node a 8 16");
  ExpectEverywhere("", "acme");
  Ask("place web acme 1 1");
  Ask("place web-2 other 1 1");
  ExpectEverywhere("vm 1 web acme 1 1 a\n", "acme");
  ExpectEverywhere("vm 1 web acme 1 1 a\nvm 2 web-2 other 1 1 a\n");
  Ask("remove 1");
  ExpectEverywhere("", "acme");
  ExpectEverywhere("vm 2 web-2 other 1 1 a\n");
}

TEST_F(ClusterDaemonTest, LongDecisionIsReplicatedWhole) {
  Ask("node a 64 64");
  std::string vms;
  int id = 0;
  for (const std::string name : {"web", "frontend", "frontend-eu-west-1"}) {
    for (const int count : {10, 20, 64}) {
      const std::string vm = absl::StrCat(name, "-", count, " acme 1 1");
      const std::string line = absl::StrCat("vm ", ++id, " ", vm, " a", Labels(count));
      EXPECT_EQ(Ask("place " + vm + Labels(count)), line);
      vms += line + "\n";
    }
  }
  EXPECT_THAT(Ask("place too-many acme 1 1" + Labels(65)), StartsWith("error: labels"));
  ExpectEverywhere(vms);
  RestartFromSnapshot(1);
  ExpectEverywhere(vms);
}

TEST_F(ClusterDaemonTest, DecisionThatExceedsAnEntryIsRefusedAndLeavesNoTrace) {
  for (const char* request : {"node a 100 100", "affinity near"}) Ask(request);
  std::string vms;
  for (int i = 0; i < 100; ++i) {
    vms += Ask(absl::StrCat("place g", i, " acme 1 1 in:near", Labels(20))) + "\n";
  }
  Ask("node b 100 100");
  for (const uint64_t id : kIds) {
    Lead(id);
    EXPECT_THAT(AskAtLevel1("migrate 1 b"),
                StartsWith("error: decision: want at most 32768 bytes"));
  }
  EXPECT_EQ(Ask("place big acme 100 100"), "vm 101 big acme 100 100 b") << "b is still empty";
  ExpectEverywhere(vms + "vm 101 big acme 100 100 b\n");
}

TEST_F(ClusterDaemonTest, MigrationOutlivesItsLeaderAndASnapshot) {
  for (const char* request : {"node a 8 16", "affinity near", "place web acme 2 4 in:near",
                              "place db other 2 4 in:near", "node b 8 16"}) {
    Ask(request);
  }
  ExpectEverywhere("vm 2 db other 2 4 a\n", "other");
  EXPECT_EQ(AskAtLevel1("migrate 1 b"), "migrate 1 b");
  ExpectEverywhere("vm 2 db other 2 4 a>b\n", "other");
  RestartFromSnapshot(2);
  Lead(2);
  EXPECT_EQ(Ask("migrate 1 b"), "migrate 1 b") << "a retry";
  EXPECT_THAT(Ask("place big acme 5 1"), StartsWith("error: 0 of 2")) << "both ends are booked";
  for (const char* request : {"finish 1 b", "finish 1 b", "migrate 1 b"})
    EXPECT_EQ(Ask(request), request);
  ExpectEverywhere("vm 1 web acme 2 4 b\nvm 2 db other 2 4 a>b\n");
  EXPECT_THAT(Ask("finish 1 a"), StartsWith("error: "));
  for (const char* request : {"finish 2 a", "finish 2 a"}) EXPECT_EQ(Ask(request), request);
  ExpectEverywhere("vm 1 web acme 2 4 b\nvm 2 db other 2 4 a\n");
  EXPECT_THAT(Ask("place big acme 6 1"), StartsWith("vm 3 ")) << "the source is free again";
  EXPECT_THAT(Ask("place big-2 acme 6 1"), StartsWith("vm 4 ")) << "and the abandoned target";
}

TEST_F(ClusterDaemonTest, RecoveryOutlivesItsLeaderAndASnapshot) {
  for (const char* request : {"node a 8 16", "place web acme 2 4", "node b 8 16"}) Ask(request);
  EXPECT_EQ(AskAtLevel1("recover a"), "recover a began 1 remaining 0 blocked 0");
  RestartFromSnapshot(2);
  Lead(2);
  EXPECT_EQ(Ask("recover a"), "recover a began 0 remaining 0 blocked 0") << "a retry";
  ExpectEverywhere("vm 1 web acme 2 4 a>>b\n");
  Ask("finish 1 b");
  EXPECT_THAT(Ask("place big acme 8 1"), StartsWith("error: 0 of 2")) << "a gets no VM";
  ExpectEverywhere("vm 1 web acme 2 4 b\n");
}

class ClusterDaemonUpgradeTest : public ClusterDaemonTest {
 protected:
  ClusterDaemonUpgradeTest() : ClusterDaemonTest(/*holding=*/3) {}
};

TEST_F(ClusterDaemonUpgradeTest, PlannerSeesALevelThatRisesWithinItsTerm) {
  Lead(1);
  for (const char* request : {"node a 8 16", "place web acme 2 4", "node b 8 16"}) Ask(request);
  EXPECT_EQ(Ask("migrate 1 b"), kLevelError);
  Stop(3);
  Start(3);
  EXPECT_EQ(AskAtLevel1("migrate 1 b"), "migrate 1 b");
  ExpectEverywhere("vm 1 web acme 2 4 a>b\n");
}

// The VMs are those that were acknowledged, IDs have no gaps, and no move is refused at level 1.
absl::Status MatchesHistory(ReplicatedCluster& cluster, absl::Span<const AppliedRequest> history) {
  std::set<int> want;
  int last_id = 0;
  for (const auto& [request, response, level] : history) {
    if (response == kLevelError && level.state_machine > 0) return absl::InternalError(response);
    if (response.starts_with("removed ")) want.erase(std::atoi(response.c_str() + 8));
    if (!response.starts_with("vm ")) continue;
    const int id = *want.insert(std::atoi(response.c_str() + 3)).first;
    if (id > last_id && id != ++last_id) return absl::InternalError("skipped an ID: " + response);
  }
  std::set<int> listed;
  const std::string lines = *cluster.List("");
  for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipEmpty())) {
    listed.insert(std::atoi(line.data() + 3));
  }
  return listed == want ? absl::OkStatus() : absl::InternalError("lists other VMs: " + lines);
}

TEST(ClusterDaemonPlannerTest, PassesTheCheckerWithSmallEntriesAndAnInvariant) {
  const auto create = [] {
    const auto cluster = std::make_shared<ReplicatedCluster>();
    return CheckedReplica{
        .state_machine = cluster,
        .planner = cluster,
        .invariant = [cluster](auto history) { return MatchesHistory(*cluster, history); },
        .read = [cluster] { return cluster->Read("acme"); },
        .read_planned = [cluster] { return cluster->ReadPlanned("acme"); }};
  };
  const auto next_request = [](memory::SplitMix& random, FeatureLevel) {
    const std::string node = absl::StrCat(" n", random.Below(3));
    const uint64_t vm = random.Below(30);
    const std::string requests[] = {
        "node" + node + " 32 32",
        "affinity near",
        absl::StrCat("remove ", vm),
        absl::StrCat("place v", vm, " acme 1 1", vm % 2 == 0 ? " in:near" : "", Labels(vm % 9)),
        absl::StrCat("migrate ", vm, node),
        absl::StrCat("finish ", vm, node),
        absl::StrCat(vm % 2 == 0 ? "drain" : "recover", vm < 2 ? " n2" : " missing")};
    return requests[random.Below(std::size(requests))];
  };
  EXPECT_EQ(
      CheckStateMachine(
          {.create = create,
           .next_request = next_request,
           .seed = TestSeed(),
           .steps = 500,
           .config = {.max_request_bytes = 512, .max_batch_bytes = 1024, .async_planning = true},
           .replay_delay = absl::ZeroDuration(),
           .runs = 10}),
      absl::OkStatus());
}

TEST(ClusterDaemonPlannerTest, PlanDecidesOnlyWhatFitsIntoTheEntry) {
  ReplicatedCluster cluster;
  cluster.BeginTerm(Term{1});
  std::vector<std::string> texts = {"node a 1000 1000"};
  for (int i = 1; i <= 100; ++i) texts.push_back(absl::StrCat("place v", i, " acme 1 1"));
  const std::vector<absl::string_view> requests(texts.begin(), texts.end());
  memory::Buffer payload = memory::BufferPool::Default().Acquire(1024).value();
  const size_t taken = cluster.Plan(LogIndex{1}, requests, payload);
  ASSERT_GT(taken, 1U);
  ASSERT_LT(taken, requests.size());
  ASSERT_EQ(cluster.Plan(LogIndex{2}, {"place next acme 1 1"}, payload), 1U);
  EXPECT_TRUE(absl::EndsWith(payload.view(), absl::StrCat("vm ", taken, " next acme 1 1 a")));
}

}  // namespace
}  // namespace blixard::raft
