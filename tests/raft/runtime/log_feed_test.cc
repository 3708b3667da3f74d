// Followers that catch up from their leader's log on disk. The mutants F1 to F4 name these tests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "raft/core/message.h"
#include "raft/runtime/snapshots/transfer_slots.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

class LogFeedTest : public ::testing::Test {
 protected:
  static constexpr ReplicaId kLagging{3};
  static constexpr int kMuch = 120;  // entries: more than the ordinary log on disk holds

  // Replica 3 misses more than the leader's memory holds, and is still away.
  void MissMuch() {
    group_.Found();
    group_.Kill(3);
    group_.Tick(20);
    group_.Write(kMuch);
  }

  // Replica 3 is back, and much is written while its snapshot travels.
  void OutrunTheSnapshot() {
    MissMuch();
    group_.machine(3).holds_frames = true;
    group_.Start(3);
    ASSERT_TRUE(group_.TickUntil([&] { return Progress().state == ProgressState::kSnapshot; }));
    group_.Write(kMuch);
    group_.machine(3).holds_frames = false;
  }

  // Replica 3 is back, and the first read of its feed waits.
  void HoldAFeed() {
    group_.config.prefers_log = true;
    MissMuch();
    group_.machine(1).holds_feeds = true;
    group_.Start(3);
    ASSERT_TRUE(group_.TickUntil([&] { return IsFed(); }));
  }

  void ExpectCatchUp(uint64_t snapshots) {
    group_.machine(1).holds_feeds = false;
    ASSERT_TRUE(group_.CatchesUp(3));
    EXPECT_EQ(group_.CountSnapshots(3), snapshots);
    EXPECT_TRUE(group_.TickUntil([&] { return KeptBytes() == 0 && !IsFed(); }));
    EXPECT_THAT(KeptFiles(), ::testing::IsEmpty());
  }

  PeerStatus Progress() { return group_.Status(1).node.peers.back(); }
  bool IsFed() { return group_.Status(1).fed_peers == std::vector{kLagging}; }
  uint64_t KeptBytes() { return group_.Status(1).kept_log_bytes; }

  std::vector<std::string> KeptFiles() {
    std::vector<std::string> paths = group_.machine(1).disk.Paths();
    std::erase_if(paths, [](const std::string& path) { return !absl::StartsWith(path, "/wal/1"); });
    return paths;
  }

  static bool IsAppendWithEntries(const Message& message) {
    return message.to == kLagging && !message.entries.empty();
  }

  TransferSlots slots_;
  SteppedGroup group_;
};

TEST_F(LogFeedTest, AbsentPeerHoldsNoDiskAndGetsASnapshot) {
  MissMuch();
  EXPECT_EQ(KeptBytes(), 0U);
  group_.Start(3);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, FirstSnapshotIsSentEvenIfTheLogOnDiskWouldDo) {
  group_.Found();
  group_.Kill(3);
  group_.Tick(20);
  group_.Write(20);
  group_.Start(3);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, OneSnapshotSufficesHoweverMuchIsWrittenMeanwhile) {
  OutrunTheSnapshot();
  EXPECT_GE(KeptBytes(), 8 * SteppedGroup::kSegmentBytes);
  EXPECT_EQ(KeptBytes(), KeptFiles().size() * SteppedGroup::kSegmentBytes);
  EXPECT_FALSE(IsFed()) << "it is sent a snapshot";
  ExpectCatchUp(1);
  EXPECT_THAT(group_.Status(1).snapshot_errors, ::testing::IsEmpty());
}

TEST_F(LogFeedTest, OneCopyOfADatabaseSuffices) {
  group_.config.checkpoints = true;
  OutrunTheSnapshot();
  ExpectCatchUp(1);
  EXPECT_EQ(group_.machine(1).database.frozen, 1);
}

TEST_F(LogFeedTest, LimitOfZeroKeepsNothingAndSendsAnotherSnapshot) {
  group_.config.max_catch_up_bytes = 0;
  group_.config.prefers_log = true;
  OutrunTheSnapshot();
  EXPECT_EQ(KeptBytes(), 0U);
  ExpectCatchUp(2);
}

TEST_F(LogFeedTest, StorageWithoutAHistorySendsAnotherSnapshot) {
  group_.has_history = false;
  group_.config.prefers_log = true;
  OutrunTheSnapshot();
  EXPECT_EQ(KeptBytes(), 0U);
  ExpectCatchUp(2);
}

TEST_F(LogFeedTest, LateOrLostWordOfTheSnapshotCostsNoOther) {
  OutrunTheSnapshot();
  group_.loses = [](const Message& message) { return message.type == MessageType::kSnapshot; };
  group_.Tick(30);
  EXPECT_EQ(group_.Status(1).counters.snapshots.sent, 1U);
  group_.loses = nullptr;
  ExpectCatchUp(1);
  EXPECT_EQ(group_.Status(1).counters.snapshots.sent, 1U);
}

TEST_F(LogFeedTest, PeerThatNeverInstallsItsSnapshotGetsAnother) {
  OutrunTheSnapshot();
  const SteppedGroup::DiskImage before = group_.CopyDisk(3);
  group_.loses = [](const Message& message) { return message.type == MessageType::kSnapshot; };
  ASSERT_TRUE(group_.TickUntil([&] { return group_.Status(1).counters.snapshots.sent == 1; }));
  group_.RestartOn(3, before);
  group_.loses = nullptr;
  ExpectCatchUp(1);
  EXPECT_EQ(group_.Status(1).counters.snapshots.sent, 2U);
}

// It acknowledges all entries, so only its own word tells that it has not caught up.
TEST_F(LogFeedTest, LogIsKeptThroughTheRestartOfARestoringPeer) {
  MissMuch();
  group_.machine(3).holds_applies = true;
  group_.Start(3);
  ASSERT_TRUE(
      group_.TickUntil([&] { return Progress().match == group_.Status(1).node.last_index; }));
  group_.Tick(50);
  group_.Kill(3);
  group_.Tick(50);
  group_.Write(kMuch);
  group_.machine(3).holds_applies = false;
  group_.Start(3);
  ExpectCatchUp(0);
}

TEST_F(LogFeedTest, RestoringPeerThatDropsAppendsIsAskedAgain) {
  OutrunTheSnapshot();
  group_.machine(3).holds_applies = true;
  ASSERT_TRUE(group_.TickUntil([&] { return IsFed(); }));
  group_.Tick(10);
  int appends = 0;
  group_.loses = [&](const Message& message) {
    return appends += IsAppendWithEntries(message), false;
  };
  group_.Tick(100);
  EXPECT_TRUE(IsFed());
  EXPECT_LE(appends, 100) << "one message is repeated, and not a window";
  group_.machine(3).holds_applies = false;
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, LostAppendsAndRepliesAreRepeated) {
  OutrunTheSnapshot();
  int count = 0;
  group_.loses = [&](const Message& message) {
    const bool is_reply = message.from == kLagging && message.type == MessageType::kAppendReply;
    return (IsAppendWithEntries(message) || is_reply) && ++count % 5 == 0;
  };
  ExpectCatchUp(1);
  EXPECT_GT(count, 30);
}

TEST_F(LogFeedTest, PeerThatHasCaughtUpIsAnOrdinaryPeerAgain) {
  OutrunTheSnapshot();
  ExpectCatchUp(1);
  group_.Tick(2);
  group_.Kill(3);
  group_.Tick(20);
  group_.Write(kMuch);
  EXPECT_EQ(KeptBytes(), 0U);
}

TEST_F(LogFeedTest, PeerThatReachesTheLimitHoldsNothingAndGetsASnapshot) {
  group_.config.prefers_log = true;
  group_.config.max_catch_up_bytes = 30 * SteppedGroup::kSegmentBytes;
  MissMuch();
  EXPECT_GT(KeptBytes(), 0U);
  for (int step = 0; step < 30; ++step) {
    group_.Write(8);
    group_.Tick();
    EXPECT_LE(KeptBytes(), *group_.config.max_catch_up_bytes);
  }
  EXPECT_EQ(KeptBytes(), 0U);
  group_.Start(3);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, KeptLogTakesAtMostHalfOfTheSpareDisk) {
  constexpr uint64_t kDiskBytes = 48 * SteppedGroup::kSegmentBytes;
  MemoryFileSystem& disk = group_.machine(1).disk;
  group_.config.prefers_log = true;
  disk.set_capacity_bytes(kDiskBytes);
  group_.Found();
  group_.Kill(3);
  uint64_t most = 0;
  for (int step = 0; step < 40; ++step) {
    group_.Write(8);
    group_.Tick();
    const uint64_t spare =
        kDiskBytes - disk.used_bytes() + KeptBytes() - (2 * SteppedGroup::kReserveBytes);
    EXPECT_LE(KeptBytes(), spare / 2);
    most = std::max(most, KeptBytes());
  }
  EXPECT_GE(most, kDiskBytes / 4);
  EXPECT_EQ(KeptBytes(), 0U);
}

TEST_F(LogFeedTest, KeptLogYieldsWhenOthersFillTheDisk) {
  group_.config.prefers_log = true;
  MissMuch();
  ASSERT_GT(KeptBytes(), 0U);
  group_.machine(1).disk.set_capacity_bytes(group_.machine(1).disk.used_bytes());
  group_.Write(kMuch);
  EXPECT_EQ(KeptBytes(), 0U);
  EXPECT_EQ(group_.machine(1).database.count(), 1U + (2 * kMuch));
  group_.Start(3);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, RemovalAndStepDownReleaseTheLog) {
  group_.config.prefers_log = true;
  MissMuch();
  ASSERT_GT(KeptBytes(), 0U);
  group_.Lead(2);
  EXPECT_EQ(KeptBytes(), 0U);
  group_.Write(kMuch);
  ASSERT_GT(group_.Status(2).kept_log_bytes, 0U);
  group_.Change({.type = MemberChangeType::kRemove, .id = kLagging});
  group_.Tick();
  EXPECT_EQ(group_.Status(2).kept_log_bytes, 0U);
}

TEST_F(LogFeedTest, WithTheOptionAnAbsentPeerNeedsNoSnapshot) {
  HoldAFeed();
  EXPECT_EQ(Progress().state, ProgressState::kSnapshot);
  ExpectCatchUp(0);
}

TEST_F(LogFeedTest, WithTheOptionHealthyPeersHoldNoDisk) {
  group_.config.prefers_log = true;
  group_.Found();
  for (int step = 0; step < kMuch; ++step) {
    group_.Write(1);
    ASSERT_THAT(KeptFiles(), ::testing::IsEmpty());
  }
}

TEST_F(LogFeedTest, WithTheOptionARestartedLeaderFeedsFromItsOrdinaryLog) {
  group_.config.prefers_log = true;
  group_.Found();
  group_.Write(40);
  group_.Kill(3);
  group_.Write(12);
  group_.Kill(1);
  group_.Start(1);
  group_.Lead(1);
  group_.Write(kMuch);  // while the leader does not know where the peer's log ends
  group_.Start(3);
  ExpectCatchUp(0);
}

TEST_F(LogFeedTest, WithTheOptionANewMemberStillGetsASnapshot) {
  group_.config.prefers_log = true;
  MissMuch();  // so the log is there from its first entry
  group_.Start(4);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  ASSERT_TRUE(group_.CatchesUp(4));
  EXPECT_EQ(group_.CountSnapshots(4), 1U);
}

TEST_F(LogFeedTest, DamagedSegmentCostsOneSnapshot) {
  HoldAFeed();
  group_.machine(1).disk.FlipBit(KeptFiles().at(3), 4000, 1);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, ShortageOfDescriptorsOnlyDelaysTheFeed) {
  HoldAFeed();
  MemoryFileSystem& disk = group_.machine(1).disk;
  disk.FailOpens({.count = 5});
  ExpectCatchUp(0);
  EXPECT_EQ(disk.failed_opens(), 5U);
}

TEST_F(LogFeedTest, PeerThatDeniesWhatItAcknowledgedGetsASnapshot) {
  group_.config.prefers_log = true;
  group_.Found();
  const SteppedGroup::DiskImage old = group_.CopyDisk(3);
  group_.Write(5);
  group_.Kill(3);
  group_.Write(kMuch);
  group_.machine(1).holds_feeds = true;
  group_.Start(3);
  ASSERT_TRUE(group_.TickUntil([&] { return IsFed(); }));
  group_.RestartOn(3, old);
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, OvertakenRefusalCostsNoSnapshot) {
  HoldAFeed();
  std::optional<Message> refusal;
  bool is_overtaken = false;
  bool loses_next = true;
  group_.loses = [&](const Message& message) {
    const bool is_reply = message.from == kLagging && message.type == MessageType::kAppendReply;
    if (is_reply && message.reject && !refusal.has_value()) refusal = message;
    if (is_reply && refusal.has_value() && !message.reject &&
        message.log.index >= refusal->rejected_index && !std::exchange(is_overtaken, true)) {
      group_.Inject(*refusal);
      loses_next = true;  // a later acknowledgement would disprove the refusal
    }
    return IsAppendWithEntries(message) && std::exchange(loses_next, false);
  };
  ExpectCatchUp(0);
  EXPECT_TRUE(is_overtaken);
}

TEST_F(LogFeedTest, VoterThatTurnsBlankDuringItsFeedIsMarkedAndGetsNothing) {
  HoldAFeed();
  group_.RestartOn(3, {});
  group_.machine(1).holds_feeds = false;
  EXPECT_TRUE(
      group_.TickUntil([&] { return Progress().state == ProgressState::kProbe && !IsFed(); }));
  group_.Tick(30);
  EXPECT_TRUE(Progress().lost_data);
  EXPECT_EQ(group_.Status(3).node.last_index, LogIndex{0});
}

// Otherwise it would vote during the feed, although it may have forgotten a vote.
TEST_F(LogFeedTest, PeerThatLostDataHearsOfItInItsFeed) {
  group_.config.prefers_log = true;
  group_.Found();
  const SteppedGroup::DiskImage old = group_.CopyDisk(3);
  group_.Write(20);
  group_.machine(1).holds_feeds = true;
  group_.RestartOn(3, old);
  ASSERT_TRUE(group_.TickUntil([&] { return IsFed(); }));
  EXPECT_TRUE(group_.Status(3).node.lost_data);
}

TEST_F(LogFeedTest, ReadThatOutlivesItsTermSendsOnlyCommittedEntriesOfThatTerm) {
  HoldAFeed();
  const NodeStatus then = group_.Status(1).node;
  group_.Lead(2);
  group_.Lead(1);
  group_.Write(3);
  int late = 0;
  group_.loses = [&](const Message& message) {
    if (!IsAppendWithEntries(message) || message.term != then.term) return false;
    ++late;
    EXPECT_LT(message.commit, then.first_index);
    EXPECT_LE(message.entries.back().index, message.commit);
    return false;
  };
  group_.machine(1).holds_feeds = false;
  ASSERT_TRUE(group_.CatchesUp(3));
  EXPECT_LE(late, 1) << "the old feed does not go on";
}

TEST_F(LogFeedTest, ReadThatOutlivesItsPeersMembershipDoesNotDisturbTheNextOne) {
  HoldAFeed();
  group_.Change({.type = MemberChangeType::kRemove, .id = kLagging});
  group_.Tick();
  EXPECT_FALSE(IsFed());
  group_.Write(1);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = kLagging});
  group_.machine(1).holds_feeds = false;
  ASSERT_TRUE(group_.CatchesUp(3));
  EXPECT_FALSE(group_.Status(3).node.lost_data);
}

TEST_F(LogFeedTest, FeedWaitsForATransferSlot) {
  group_.slots = &slots_;
  std::list<TransferSlots::Ticket> others;
  while (others.size() < TransferSlots::kPerPeer) others.emplace_back(slots_, kLagging, nullptr);
  HoldAFeed();
  group_.machine(1).holds_feeds = false;
  const LogIndex before = Progress().match;
  group_.Tick(300);
  EXPECT_EQ(Progress().match, before);
  others.pop_back();
  ExpectCatchUp(0);
  EXPECT_TRUE(others.emplace_back(slots_, kLagging, nullptr).is_granted());
}

TEST_F(LogFeedTest, LogIsKeptFromTheSnapshotThatIsSentAfterAWaitForASlot) {
  group_.slots = &slots_;
  group_.config.max_catch_up_bytes = 20 * SteppedGroup::kSegmentBytes;
  std::list<TransferSlots::Ticket> others;
  while (others.size() < TransferSlots::kPerPeer) others.emplace_back(slots_, kLagging, nullptr);
  MissMuch();
  group_.machine(3).holds_frames = true;
  group_.Start(3);
  group_.Tick(10);
  group_.Write(3 * kMuch);
  EXPECT_LE(KeptBytes(), SteppedGroup::kSegmentBytes) << "a transfer that waits keeps no log";
  others.clear();
  group_.Tick();
  group_.Write(kMuch);
  group_.machine(3).holds_frames = false;
  ExpectCatchUp(1);
}

TEST_F(LogFeedTest, FeedThatMakesNoProgressSharesItsSlot) {
  group_.slots = &slots_;
  for (const bool answers : {true, false}) {
    SCOPED_TRACE(answers ? "its state machine hangs" : "its disk hangs");
    if (answers) HoldAFeed();
    group_.machine(1).holds_feeds = false;
    group_.machine(3).holds_applies = true;
    group_.loses = [&](const Message& message) {
      return !answers && message.from == kLagging && message.type == MessageType::kAppendReply;
    };
    group_.Tick(20);
    ASSERT_TRUE(IsFed());
    std::list<TransferSlots::Ticket> others;
    while (others.size() < TransferSlots::kPerPeer) others.emplace_back(slots_, kLagging, nullptr);
    EXPECT_FALSE(others.back().is_granted());
    EXPECT_TRUE(group_.TickUntil([&] { return others.back().is_granted(); }));
  }
  group_.loses = nullptr;
}

}  // namespace
}  // namespace blixard::raft
