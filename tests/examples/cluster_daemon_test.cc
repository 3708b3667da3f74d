// Three replicas of examples/cluster_daemon in one process, on a network that the tests can cut.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

using testing::StartsWith;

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

  ClusterDaemonTest() {
    for (const uint64_t id : kIds) Start(id);
  }
  ~ClusterDaemonTest() override {
    for (const uint64_t id : kIds) Stop(id);
  }

  void Start(uint64_t id) {
    Member& member = members_[id];
    member.on_disk =
        ReplicaOnDisk::Start(
            {.cluster = ClusterId{1},
             .id = ReplicaId{id},
             .voters = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}},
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

TEST(ClusterDaemonStateTest, BadRequestsChangeNothing) {
  Cluster cluster, follower;
  for (const char* request : {"node a 8 16", "place web acme 1 1"}) {
    ASSERT_TRUE(follower.Apply(cluster.Decide(request)).ok());
  }
  const std::string before = cluster.Save();
  for (const std::string& request :
       std::vector<std::string>{"",
                                " ",
                                "stop web",
                                "node a 4 16",
                                "node b 0 16",
                                "node b 8",
                                "node b 8 16 32",
                                "node b\nc 8 16",
                                "place web acme 2 1",
                                "place web other 1 1",
                                "place db acme 0 1",
                                "place db acme -1 1",
                                "place db acme 4294968 1",
                                "place db acme 9 1",
                                "place db acme many 1",
                                "place db  1 1",
                                "place " + std::string(64, 'x') + " acme 1 1",
                                "remove 2",
                                "remove web",
                                "remove 1 1",
                                "vm 2 db acme 1 1 a",
                                "removed 1",
                                std::string(4096, 'x')}) {
    const absl::string_view decision = cluster.Decide(request);
    EXPECT_THAT(std::string(decision), StartsWith("error: ")) << request;
    EXPECT_TRUE(follower.Apply(decision).ok());
  }
  EXPECT_EQ(cluster.Save(), before);
  EXPECT_EQ(follower.Save(), before);
}

TEST(ClusterDaemonStateTest, SnapshotKeepsIdsOfRemovedVmsFromBeingReused) {
  Cluster cluster, restored;
  for (const char* request : {"node a 8 16", "place web acme 1 1", "place db acme 1 1", "remove 2"})
    cluster.Decide(request);
  for (const absl::string_view line : absl::StrSplit(cluster.Save(), '\n', absl::SkipEmpty())) {
    ASSERT_TRUE(restored.Apply(line).ok()) << line;
  }
  EXPECT_EQ(restored.Decide("place db acme 1 1"), "vm 3 db acme 1 1 a");
  EXPECT_FALSE(restored.Apply("vm 4 x acme 1 1 missing").ok());
}

TEST(ClusterDaemonStateTest, PlanDecidesOnlyWhatFitsIntoTheEntry) {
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
