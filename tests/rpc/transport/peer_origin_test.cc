// Restored and empty replicas ask their configured peers which group they belong to.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/found_group.h"
#include "raft/storage/posix_file.h"
#include "tests/raft/runtime/memory_counter.h"
#include "tests/rpc/transport/server_group.h"

namespace blixard::rpc {
namespace {

class PeerOriginTest : public ServerGroupTest {
 protected:
  // A replica takes silence for absence after three election timeouts, which a busy machine must
  // not reach.
  void BePatient(uint64_t id) { options(id).config.election_ticks = 50; }

  void Restore(uint64_t id) {
    raft::CounterDatabase& database = machines_.at(id).database;
    database.rows = {.count = 5, .last = {raft::Term{1}, raft::LogIndex{1}}};
    raft::DurableCounter state(database);
    Restore(id, state);
  }
  void Restore(uint64_t id, raft::StateMachine& state) {
    raft::PosixFileSystem files;
    ASSERT_EQ(raft::FoundGroup(files,
                               {.cluster = raft::ClusterId{1},
                                .id = raft::ReplicaId{id},
                                .directory = options(id).directory},
                               state),
              absl::OkStatus());
    options(id).join = true;
  }

  void ExpectStopsAsRival(uint64_t id) {
    Await([&] {
      return replica(id).Status().is_stopped || replica(id).leader() != raft::kNoReplica;
    });
    const absl::Status failure = replica(id).Status().failure;
    EXPECT_EQ(failure.code(), absl::StatusCode::kFailedPrecondition) << "replica " << id;
    EXPECT_THAT(std::string(failure.message()), testing::HasSubstr("Restore on one machine only"));
    EXPECT_FALSE(raft::ProposeAndWait(replica(id), "x").ok());
  }

  // Replica 4 was added and leads. It adds replica 5, which lists `peers`.
  void ExpectFollowsUnlistedLeader(const Ids& peers) {
    Found();
    Join(4, {1, 2, 3, 4});
    Change({1, 2, 3}, kAddLearner, 4);
    Change({1, 2, 3}, kAddVoter, 4);
    Lead(4);
    Join(5, peers);
    Change({1, 2, 3, 4}, kAddLearner, 5);
    Await([&] { return count(5) > 0; });
    EXPECT_EQ(node(5).origin, node(4).origin);
  }
};

TEST_F(PeerOriginTest, ReplicaThatAloneWasRestoredWritesAndAddsTheOthers) {
  Restore(2);
  Start(2);
  for (const uint64_t id : {1, 3}) Join(id, {1, 2, 3});
  Write({2});
  Change({2}, kAddLearner, 1);
  Change({2}, kAddVoter, 1);
  Await([&] { return count(1) > 5; });
  EXPECT_FALSE(raft::ProposeAndWait(replica(3), "x").ok());
}

TEST_F(PeerOriginTest, RestoredReplicaWritesWhileTheOthersAreDown) {
  Restore(2);
  Start(2);
  Write({2});
  EXPECT_EQ(count(2), 6U);
}

TEST_F(PeerOriginTest, OfRestoresThatStartTogetherOnlyTheLowestWrites) {
  for (const uint64_t id : {1, 2, 3}) {
    Restore(id);
    BePatient(id);
  }
  for (const uint64_t id : {1, 2, 3}) Start(id);
  for (const uint64_t id : {2, 3}) ExpectStopsAsRival(id);
  Write({1});
}

TEST_F(PeerOriginTest, OfRestoresThatStartInTurnOnlyTheFirstWrites) {
  for (const uint64_t id : {1, 2, 3}) Restore(id);
  Start(2);
  Write({2});
  for (const uint64_t id : {1, 3}) {
    BePatient(id);
    Start(id);
    ExpectStopsAsRival(id);
  }
  Write({2});
}

TEST_F(PeerOriginTest, RestoreThatHasFoundARivalDoesNotStartAgain) {
  for (const uint64_t id : {1, 2}) Restore(id);
  Start(2);
  Write({2});
  BePatient(1);
  Start(1);
  ExpectStopsAsRival(1);
  EXPECT_FALSE(TryStart(1).ok());
  Stop(2);
  const absl::Status refused = TryStart(1);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("Restore on one machine only"));

  Start(2);
  LoseDisk(1);
  Join(1, {1, 2, 3});
  Change({2}, kAddLearner, 1);
  Await([&] { return count(1) > 5; });
}

TEST_F(PeerOriginTest, RestoreStopsBesideARivalThatHasGrown) {
  for (const uint64_t id : {1, 2}) Restore(id);
  Start(2);
  Join(3, {1, 2, 3});
  Change({2}, kAddLearner, 3);
  Change({2}, kAddVoter, 3);
  BePatient(1);
  Start(1);
  ExpectStopsAsRival(1);
  Write({2, 3});
}

TEST_F(PeerOriginTest, RestoredStateInMemoryReachesAJoinerAndStopsARival) {
  std::map<uint64_t, raft::MemoryCounter> states;
  const absl::Cleanup stop = [&] {
    for (const uint64_t id : {1, 2, 3}) Stop(id);
  };
  const auto join = [&](uint64_t id) {
    options(id).join = true;
    options(id).config.checkpoints = false;
    for (const uint64_t peer : {1, 2, 3})
      options(id).peers[raft::ReplicaId{peer}] = addresses_.at(peer);
    raft::MemoryCounter& state = states.try_emplace(id, 0).first->second;
    machines_.at(id).server = RaftServer::Start(options(id), state).value();
  };
  raft::MemoryCounter backup(5);
  for (const uint64_t id : {1, 2}) Restore(id, backup);

  for (const uint64_t id : {2, 3}) join(id);
  Change({2}, kAddLearner, 3);
  Await([&] { return states.at(3).count() == 5; });
  BePatient(1);
  join(1);
  ExpectStopsAsRival(1);
  Write({2});
}

TEST_F(PeerOriginTest, JoinerThatListsTheFoundersFollowsALaterMember) {
  options(5).config.election_ticks = 100'000;  // so only an answer can admit the leader
  ExpectFollowsUnlistedLeader({1, 2, 3, 5});
}

TEST_F(PeerOriginTest, JoinerWhosePeersAreGoneFollowsItsLeader) {
  ExpectFollowsUnlistedLeader({5, 9});
}

TEST_F(PeerOriginTest, JoinerWithoutPeersFollowsItsLeader) { ExpectFollowsUnlistedLeader({5}); }

TEST_F(PeerOriginTest, LeaderOfAnotherGroupCannotClaimAJoiner) {
  Found();
  Start(7, {7});
  Write({7});
  Change({7}, kAddLearner, 4);
  BePatient(4);
  Join(4, {1, 2, 3, 4});
  // Beyond the joiner's wait, after which it would follow a stranger that no peer contradicts.
  const absl::Time end =
      absl::Now() + (options(4).config.tick * 4 * options(4).config.election_ticks);
  Await([&] { return absl::Now() > end || replica(4).leader() != raft::kNoReplica; });
  ASSERT_EQ(replica(4).leader(), raft::kNoReplica);
  Change({1, 2, 3}, kAddLearner, 4);
  Await([&] { return node(4).origin != raft::kNoIdentity; });
  EXPECT_EQ(node(4).origin, node(1).origin);
}

}  // namespace
}  // namespace blixard::rpc
