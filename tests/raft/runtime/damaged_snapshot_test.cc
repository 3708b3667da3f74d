// A leader needs its snapshot for a follower, and cannot read or deliver it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "raft/runtime/replica.h"
#include "raft/storage/snapshot_format.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

// One follower is stopped, and the leader has compacted the entries that it lacks.
class DamagedSnapshotTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const uint64_t id : {1, 2, 3}) group_.Start(id);
    leader_ = group_.Elect();
    lagging_ = leader_ % 3 + 1;
    Write(1);
    group_.AwaitApplied(1);
    group_.Stop(lagging_);
    Write(20);
    for (const uint64_t id : {leader_, lagging_ % 3 + 1}) Compact(id);
    path_ = "/snapshots/" +
            SnapshotFileName(group_.snapshots(leader_).newest().value_or(SnapshotMeta{}).last);
  }

  void Write(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      ASSERT_TRUE(group_.Propose(leader_, std::string(100, 'x'), answers_).ok());
      answers_.Await(++written_);
    }
  }

  void Compact(uint64_t id) {
    ReplicaGroup::Await([&] { return group_.state_machine(id).journal().size() == written_; },
                        "the writes are applied");
    ASSERT_TRUE(group_.Request(id, {.kind = ReplicaRequest::Kind::kTakeSnapshot}).ok());
    ReplicaGroup::Await([&] { return group_.replica(id).Status().node.first_index > LogIndex{15}; },
                        "the log is compacted");
  }

  MemoryFileSystem& disk() { return group_.snapshot_disk(leader_); }
  void DamageData() { disk().FlipBit(path_, disk().Content(path_).size() / 2, 0); }

  void ExpectFollowerCatchesUp() {
    group_.Start(lagging_);
    group_.AwaitApplied(written_);
    EXPECT_EQ(group_.state_machine(lagging_).journal(), group_.state_machine(leader_).journal());
    EXPECT_TRUE(group_.replica(leader_).Status().failure.ok());
  }

  AnswerBox answers_;
  ReplicaGroup group_{{.snapshots = true, .configure = [](ReplicaConfig& config) {
                         config.holds_level = true;  // only the test adds entries
                         config.max_retained_bytes = 0;
                       }}};
  uint64_t leader_ = 0;
  uint64_t lagging_ = 0;
  size_t written_ = 0;
  std::string path_;  // of the leader's snapshot
};

TEST_F(DamagedSnapshotTest, IdleLeaderRewritesItAndCanRestartFromIt) {
  DamageData();
  ExpectFollowerCatchesUp();
  group_.Stop(leader_);
  group_.Start(leader_);
  EXPECT_THAT(group_.snapshots(leader_).damage(), ::testing::IsEmpty());
  group_.AwaitApplied(written_);
}

TEST_F(DamagedSnapshotTest, NewerSnapshotReplacesItAndTheFileIsSetAside) {
  disk().FlipBit(path_, 0, 0);
  Write(3);
  ExpectFollowerCatchesUp();
  EXPECT_THAT(disk().Paths(), ::testing::Contains(path_ + ".damaged"));
}

TEST_F(DamagedSnapshotTest, DeletedFileIsReplaced) {
  ASSERT_TRUE(disk().Remove(path_).ok());
  Write(1);
  ExpectFollowerCatchesUp();
}

TEST_F(DamagedSnapshotTest, LeaderThatCannotWriteAnotherTransfersLeadership) {
  DamageData();
  disk().set_capacity_bytes(0);
  ExpectFollowerCatchesUp();
  EXPECT_NE(group_.AwaitLeader(), leader_);
}

TEST_F(DamagedSnapshotTest, StatusNamesTheFollowerUntilItCatchesUp) {
  group_.snapshot_disk(lagging_).set_capacity_bytes(0);
  group_.Start(lagging_);
  const auto errors = [&] { return group_.replica(leader_).Status().snapshot_errors; };
  ReplicaGroup::Await([&] { return !errors().empty(); }, "a transfer fails");
  EXPECT_THAT(errors(), ::testing::ElementsAre(::testing::Key(ReplicaId{lagging_})));
  EXPECT_TRUE(group_.snapshots(leader_).HasThrough(LogIndex{15})) << "the peer is to blame";
  group_.snapshot_disk(lagging_).set_capacity_bytes(UINT64_MAX);
  group_.AwaitApplied(written_);
  ReplicaGroup::Await([&] { return errors().empty(); }, "the error is cleared");
}

}  // namespace
}  // namespace blixard::raft
