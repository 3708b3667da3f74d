// A copy of a database harms only the member that needs it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/runtime/replica/succession.h"
#include "tests/raft/runtime/log_lines.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

class DatabaseCopyTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kCopyBytes = 2'000'000;  // more than a transfer's window
  static constexpr int kAttemptTicks = 30;

  // Replica 3 is away, and will need a copy.
  void SetUp() override {
    group_.config.checkpoints = true;
    for (const uint64_t id : {1, 2}) group_.machine(id).copy_bytes = kCopyBytes;
    group_.Found();
    group_.Kill(3);
    group_.Tick(20);
    group_.Write(60);
  }

  void LeaveFree(uint64_t id, uint64_t bytes) {
    MemoryFileSystem& disk = group_.machine(id).disk;
    disk.set_capacity_bytes(disk.used_bytes() + bytes);
  }

  // Replica 3 returns, and the leader's first attempt at a copy takes kAttemptTicks.
  void MakeASlowAttempt() {
    leader_.holds_copies = true;
    group_.Start(3);
    ASSERT_TRUE(group_.TickUntil([&] { return leader_.database.frozen == 1; }));
    group_.Tick(kAttemptTicks);
    leader_.holds_copies = false;
    ASSERT_TRUE(group_.TickUntil([&] { return !Error().empty(); }));
  }

  void ExpectNoScanForTenAttempts() {
    const int scans = leader_.scans;
    const uint64_t checkpoints = group_.Status(1).counters.snapshots.taken;
    group_.Write(64);
    group_.Tick((10 * kAttemptTicks) - 12);
    EXPECT_EQ(leader_.scans, scans);
    EXPECT_GE(group_.Status(1).counters.snapshots.taken, checkpoints + 3);
  }

  // Replica 3 returns, and fails once its transfer has begun. Several checkpoints follow.
  void BreakTransfer() {
    group_.machine(3).holds_frames = true;
    group_.Start(3);
    ASSERT_TRUE(group_.TickUntil([&] { return leader_.scans == 2; }));
    group_.Kill(3);
    group_.machine(3).holds_frames = false;
    ASSERT_TRUE(group_.TickUntil([&] { return !Error().empty(); }));
    group_.Write(100);
    ASSERT_TRUE(HasCopy());
  }

  bool HasCopy() {
    return std::ranges::any_of(leader_.disk.Paths(), [](const std::string& path) {
      return path.starts_with("/snapshots/") && path.ends_with(".unfinished");
    });
  }
  std::string Error() { return group_.Status(1).snapshot_errors[ReplicaId{3}]; }
  void DamageView(uint64_t id) {
    group_.machine(id).database.view_error = absl::DataLossError("a damaged page");
  }

  SteppedGroup group_;
  SteppedGroup::Machine& leader_ = group_.machine(1);
};

TEST_F(DatabaseCopyTest, LogLeavesMemoryDuringACopyAndOneCopySuffices) {
  leader_.holds_copies = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return leader_.database.frozen == 1; }));
  group_.Write(300);
  const NodeStatus node = group_.Status(1).node;
  EXPECT_LT(node.last_index - node.first_index, 40U);
  leader_.holds_copies = false;
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(leader_.database.frozen, 1);
  EXPECT_EQ(group_.CountSnapshots(3), 1U);
  group_.Tick(20);
  EXPECT_FALSE(HasCopy());
  EXPECT_EQ(group_.Status(1).kept_log_bytes, 0U);
}

TEST_F(DatabaseCopyTest, OneCopySufficesIfTheMembersChangeWhileItIsWritten) {
  leader_.holds_copies = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return leader_.database.frozen == 1; }));
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  group_.Write(100);
  leader_.holds_copies = false;
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(leader_.database.frozen, 1);
  EXPECT_EQ(group_.CountSnapshots(3), 1U);
}

TEST_F(DatabaseCopyTest, BrokenTransferReusesItsCopyAndIsFedAtOnce) {
  BreakTransfer();
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return group_.CountSnapshots(3) == 1; }));
  group_.Tick(15);
  EXPECT_EQ(group_.machine(3).database.count(), leader_.database.count());
  EXPECT_EQ(leader_.database.frozen, 1);
  EXPECT_FALSE(HasCopy());
}

TEST_F(DatabaseCopyTest, ErrorOfABrokenTransferIsWithdrawnOnceTheNextOneProgresses) {
  BreakTransfer();
  group_.machine(3).holds_frames = true;
  group_.Start(3);
  group_.Tick(20);
  EXPECT_NE(Error(), "") << "the next transfer has only begun";
  group_.DeliverFrames(3, 2);
  EXPECT_EQ(Error(), "");
  EXPECT_EQ(group_.CountSnapshots(3), 0U);
}

// From the first copy, it would replay the time in which it was a voter, without its votes.
TEST_F(DatabaseCopyTest, VoterThatIsAddedAgainGetsNoCopyFromBeforeItsRemoval) {
  BreakTransfer();
  group_.Start(4);  // it waits for the same copy
  group_.machine(4).holds_frames = true;
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  group_.Tick(5);
  group_.Change({.type = MemberChangeType::kRemove, .id = ReplicaId{3}});
  const LogIndex removal = group_.Status(1).node.configuration_index;
  group_.machine(3).database.rows = {};
  group_.RestartOn(3, {});
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{3}});
  group_.machine(3).holds_applies = true;
  ASSERT_TRUE(group_.TickUntil([&] { return group_.CountSnapshots(3) == 1; }));
  EXPECT_GE(group_.Status(3).node.snapshot_index, removal);
  EXPECT_FALSE(group_.Status(3).node.configuration.HasVoter(ReplicaId{3}));
}

TEST_F(DatabaseCopyTest, CopyIsDeletedAfterAChangeOfMembers) {
  BreakTransfer();
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  group_.Tick();
  EXPECT_FALSE(HasCopy());
}

TEST_F(DatabaseCopyTest, CopyIsDeletedWhenTheKeptLogNoLongerReachesIt) {
  group_.config.max_catch_up_bytes = 200'000;
  group_.Kill(1);
  group_.Start(1);
  group_.Lead(1);
  BreakTransfer();
  group_.Write(200);
  EXPECT_FALSE(HasCopy());
  group_.Start(3);
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(group_.CountSnapshots(3), 1U);
}

TEST_F(DatabaseCopyTest, CopyIsDeletedWhenItsLeaderRestartsOrStepsDown) {
  BreakTransfer();
  const SteppedGroup::DiskImage crashed = group_.CopyDisk(1);
  group_.RestartOn(1, crashed);
  EXPECT_FALSE(HasCopy());
  group_.Lead(1);
  leader_.scans = 0;
  BreakTransfer();
  group_.Lead(2);
  group_.Tick();
  EXPECT_FALSE(HasCopy());
}

TEST_F(DatabaseCopyTest, CopyForARemovedMemberIsCancelledAndDelaysNoOther) {
  leader_.holds_copies = true;
  group_.Start(3);
  group_.Tick(kAttemptTicks);
  group_.Change({.type = MemberChangeType::kRemove, .id = ReplicaId{3}});
  group_.Tick();
  leader_.holds_copies = false;
  group_.Tick();
  EXPECT_EQ(leader_.scans, 1) << "it ends while it is measured";
  group_.Start(4);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  group_.Tick(kAttemptTicks);
  EXPECT_EQ(group_.CountSnapshots(4), 1U);
}

TEST_F(DatabaseCopyTest, DamagedCopyIsWrittenAgain) {
  BreakTransfer();
  for (const std::string& path : leader_.disk.Paths()) {
    if (path.starts_with("/snapshots/") && path.ends_with(".unfinished"))
      leader_.disk.FlipBit(path, kCopyBytes / 2, 0);
  }
  group_.Start(3);
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(leader_.database.frozen, 2);
}

TEST_F(DatabaseCopyTest, LeaderWithoutRoomHandsOverOnlyToAVoterWithRoom) {
  for (const uint64_t id : {1, 2}) LeaveFree(id, kCopyBytes + SteppedGroup::kReserveBytes);
  const Term term = group_.Status(1).node.term;
  group_.Start(3);
  group_.Tick(200);
  EXPECT_EQ(group_.Status(1).node.term, term);
  LeaveFree(2, 2 * kCopyBytes);
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(group_.FindLeader(), 2U);
}

TEST_F(DatabaseCopyTest, CopyThatDoesNotFitIsNotBegunAndItsSizeIsReported) {
  for (const uint64_t id : {1, 2}) LeaveFree(id, kCopyBytes + SteppedGroup::kReserveBytes);
  const uint64_t writes = leader_.disk.writes();
  MakeASlowAttempt();
  EXPECT_EQ(leader_.scans, 1);
  EXPECT_LT(leader_.disk.writes() - writes, 15U) << "a copy takes over 30";
  ExpectNoScanForTenAttempts();
  EXPECT_THAT(Error(), ::testing::ContainsRegex("needs 2000[0-9]{3} bytes plus 65536 reserved"));
  LeaveFree(1, kCopyBytes + (3 * SteppedGroup::kReserveBytes));
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(group_.FindLeader(), 1U);
}

TEST_F(DatabaseCopyTest, ReceiverRefusesAtTheFirstChunkAndLogsWhy) {
  const LogLines log;
  LeaveFree(3, kCopyBytes);
  group_.machine(3).holds_frames = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return leader_.scans == 2; }));
  group_.Tick(2);
  const uint64_t writes = group_.machine(3).disk.writes();
  group_.machine(3).holds_frames = false;
  group_.Tick();
  EXPECT_EQ(group_.machine(3).disk.writes(), writes);
  EXPECT_THAT(Error(), ::testing::ContainsRegex("refused .* has 200000. bytes"));
  EXPECT_THAT(log.text(), ::testing::HasSubstr("cannot receive a snapshot yet: not enough disk"));
}

TEST_F(DatabaseCopyTest, RefusedCopyIsNotWrittenAgainForTenTimesAsLong) {
  LeaveFree(3, kCopyBytes);
  MakeASlowAttempt();
  ExpectNoScanForTenAttempts();
  EXPECT_THAT(Error(), ::testing::HasSubstr("refused"));
  LeaveFree(3, 2 * kCopyBytes);
  EXPECT_TRUE(group_.CatchesUp(3));
}

TEST_F(DatabaseCopyTest, OneMembersRefusalDoesNotDelayAnother) {
  LeaveFree(3, kCopyBytes);
  MakeASlowAttempt();
  group_.Write(64);
  group_.Start(4);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  group_.Tick(kAttemptTicks);
  EXPECT_EQ(group_.CountSnapshots(4), 1U);
  EXPECT_EQ(leader_.database.frozen, 2);
}

TEST_F(DatabaseCopyTest, MemberThatWasWipedDuringItsCopyDoesNotWait) {
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{3}});
  group_.Write(60);
  leader_.holds_copies = true;
  group_.Start(3);
  group_.Tick(kAttemptTicks);
  group_.machine(3).database.rows = {};
  group_.RestartOn(3, {});
  group_.loses = [](const Message& message) { return message.from == ReplicaId{3}; };
  leader_.holds_copies = false;
  group_.Tick(2);
  ASSERT_THAT(Error(), ::testing::HasSubstr("refused")) << "that copy was for a member with data";
  group_.Write(20);
  group_.loses = nullptr;
  group_.Tick(kAttemptTicks);
  EXPECT_EQ(group_.CountSnapshots(3), 1U);
}

TEST_F(DatabaseCopyTest, KeptLogYieldsToACopyOnlyIfThatThenFits) {
  group_.config.prefers_log = true;
  group_.Kill(1);
  group_.Start(1);
  group_.Lead(1);
  group_.Write(200);  // kept for replica 3
  const uint64_t kept = group_.Status(1).kept_log_bytes;
  ASSERT_GT(kept, 4 * SteppedGroup::kReserveBytes);
  LeaveFree(1, kCopyBytes - kept + SteppedGroup::kReserveBytes);  // only the reserve is missing
  LeaveFree(2, kCopyBytes);
  group_.Start(4);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  ASSERT_TRUE(group_.TickUntil([&] { return !group_.Status(1).snapshot_errors.empty(); }));
  EXPECT_GE(group_.Status(1).kept_log_bytes, kept);
  LeaveFree(1, kCopyBytes);
  EXPECT_TRUE(group_.CatchesUp(4));
  group_.Tick();
  EXPECT_EQ(group_.Status(1).kept_log_bytes, 0U);
}

TEST_F(DatabaseCopyTest, RestoringFollowerNeitherCampaignsNorIsChosen) {
  group_.machine(3).holds_applies = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return group_.CountSnapshots(3) == 1; }));
  group_.Tick(5);
  ASSERT_EQ(group_.Status(3).node.last_index, group_.Status(1).node.last_index);
  int fitness_reports = 0;
  group_.loses = [&](const Message& message) {
    const bool reports = IsPeerNote(message) && message.from == ReplicaId{3};
    constexpr uint16_t kCanLead = 0x200;
    if (reports && (ReadPeerNote(message).flags & kCanLead) == 0) ++fitness_reports;
    return message.from == ReplicaId{2};  // so that only replica 3 could take over
  };
  group_.Tick(5);
  EXPECT_GT(fitness_reports, 0);
  group_.Kill(1);
  group_.Tick(100);
  EXPECT_EQ(group_.Status(3).counters.elections, 0U);
  group_.machine(3).holds_applies = false;
  EXPECT_TRUE(group_.TickUntil([&] { return group_.Status(3).counters.elections > 0; }));
}

TEST_F(DatabaseCopyTest, RestoringFollowersConfirmedReadWaits) {
  struct : ReadListener {
    void OnReadEnd(uint64_t, ReadEnd end, LogIndex) override { ends.push_back(end); }
    std::vector<ReadEnd> ends;
  } reader;
  group_.machine(3).holds_applies = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return group_.CountSnapshots(3) == 1; }));
  group_.Read(3, {.listener = &reader});
  group_.Tick(100);
  EXPECT_THAT(reader.ends, ::testing::IsEmpty());
  group_.machine(3).holds_applies = false;
  EXPECT_TRUE(group_.CatchesUp(3));
  group_.Kill(3);
  EXPECT_THAT(reader.ends, ::testing::ElementsAre(ReadEnd::kReady));
}

TEST_F(DatabaseCopyTest, LeaderWhoseViewFailsHandsOver) {
  DamageView(1);
  group_.Start(3);
  EXPECT_TRUE(group_.CatchesUp(3));
  EXPECT_EQ(group_.FindLeader(), 2U);
}

TEST_F(DatabaseCopyTest, LeaderWhoseViewFailsWaitsForAFitVoter) {
  DamageView(1);
  group_.machine(2).holds_applies = true;
  group_.Write(2);
  group_.Tick(10);
  group_.Start(3);
  group_.Tick(200);
  EXPECT_EQ(group_.FindLeader(), 1U);
  EXPECT_EQ(Error(), "a damaged page");
  group_.machine(2).holds_applies = false;
  EXPECT_TRUE(group_.CatchesUp(3));
}

TEST_F(DatabaseCopyTest, DamagedLeadersHandOverOnceInTenMinutes) {
  const int cooldown_ticks = static_cast<int>(Succession::kCooldown / group_.config.tick);
  for (const uint64_t id : {1, 2}) DamageView(id);
  const Term first = group_.Status(1).node.term;
  group_.Start(3);
  group_.Tick(cooldown_ticks - 100);
  EXPECT_EQ(group_.Status(1).node.term, first + 2);
  group_.Tick(400);
  EXPECT_EQ(group_.Status(1).node.term, first + 4);
}

}  // namespace
}  // namespace blixard::raft
