// Two replicas' exchanges on a network that a test can cut, tick by tick.
#include "raft/runtime/snapshots/snapshot_exchange.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "raft/storage/snapshot_format.h"
#include "raft/storage/snapshot_transfer_codec.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/raft/storage/snapshot_text.h"
#include "tests/raft/storage/status_matchers.h"

namespace blixard::raft {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr ClusterId kCluster{7};
constexpr ReplicaId kLeader{1};
constexpr ReplicaId kPeer{2};
constexpr size_t kStreamBytes = 10'000;
constexpr uint32_t kTimeoutTicks = 30;

class Outgoing : public Transport {
 public:
  void Send(const Message& message) override { messages.push_back(message); }
  void SendFrame(ReplicaId to, absl::string_view frame) override {
    if (to == other) frames.emplace_back(frame);
    if (backlog) backlog->enqueued_bytes += frame.size();
  }
  void Flush() override {}
  std::optional<SnapshotBacklog> snapshot_backlog(ReplicaId) const override { return backlog; }
  TransferSlots* transfer_slots() override { return slots; }

  std::optional<SnapshotBacklog> backlog;
  TransferSlots* slots = nullptr;
  ReplicaId other = kNoReplica;
  std::vector<Message> messages;
  std::vector<std::string> frames;
};

struct Side {
  Side(ReplicaId self, ReplicaId other) {
    transport.other = other;
    store = SnapshotStore::Open(files, {.directory = "/snapshots", .cluster = kCluster}).value();
    SnapshotExchange::Options options{.cluster = kCluster, .self = self};
    options.transfer.chunk_bytes = 1000;
    options.transfer.window_bytes = 4000;
    options.transfer.timeout_ticks = kTimeoutTicks;
    exchange = std::make_unique<SnapshotExchange>(options, *store, transport);
  }

  MemoryFileSystem files;
  std::unique_ptr<SnapshotStore> store;
  Outgoing transport;
  std::unique_ptr<SnapshotExchange> exchange;
  SnapshotEvents events;
};

class SnapshotExchangeTest : public ::testing::Test {
 protected:
  SnapshotExchangeTest() : leader_(kLeader, kPeer), peer_(kPeer, kLeader) {
    EXPECT_THAT(WriteSnapshot(*leader_.store, MetaOf(5), StreamOf(5, kStreamBytes)), IsOk());
  }

  static SnapshotTask TaskFor(uint64_t index) {
    SnapshotTask task{.kind = SnapshotTask::Kind::kSend};
    task.message.type = MessageType::kSnapshot;
    task.message.to = kPeer;
    task.message.term = Term{3};
    task.message.log = MetaOf(index).last;
    return task;
  }

  void Order(uint64_t index) {
    SnapshotTask task = TaskFor(index);
    leader_.exchange->Send(task, leader_.events);
  }

  void Tick() {
    for (Side* side : {&leader_, &peer_}) {
      side->exchange->Tick();
      side->exchange->Work(side->events);
    }
    Carry(leader_, peer_);
    Carry(peer_, leader_);
  }

  void Carry(Side& from, Side& to) {
    for (const std::string& frame : std::exchange(from.transport.frames, {})) {
      if (!cut_) to.exchange->Receive(frame);
    }
  }

  void TickUntilEnded() {
    for (uint32_t tick = 0; tick < 10 * kTimeoutTicks && leader_.events.empty(); ++tick) Tick();
  }

  // Other groups ask for all slots of the peer.
  void RequestAllSlots() {
    leader_.transport.slots = &slots_;
    for (size_t i = 0; i < TransferSlots::kPerPeer; ++i)
      others_.emplace_back(slots_, kPeer, nullptr);
  }

  // Returns the number of chunks that the leader has queued so far.
  size_t TickLeader(uint32_t ticks) {
    for (uint32_t tick = 0; tick < ticks; ++tick) {
      leader_.exchange->Tick();
      leader_.exchange->Work(leader_.events);
    }
    return leader_.transport.frames.size();
  }

  TransferSlots slots_;
  std::list<TransferSlots::Ticket> others_;
  Side leader_;
  Side peer_;
  bool cut_ = false;
};

TEST_F(SnapshotExchangeTest, PeerThatLosesItsDiskRefusesTheTransferInProgress) {
  Order(5);
  Tick();
  Side empty(kPeer, kLeader);
  empty.exchange->set_is_blank(true);
  for (uint32_t tick = 0; tick < kTimeoutTicks / 2; ++tick) {
    TickLeader(1);
    Carry(leader_, empty);
    empty.exchange->Tick();
    empty.exchange->Work(empty.events);
    Carry(empty, leader_);
    Carry(peer_, leader_);
    peer_.exchange->Work(peer_.events);
  }
  EXPECT_FALSE(empty.store->newest().has_value());
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_THAT(leader_.events[0].status.message(), testing::HasSubstr("refused"));
}

TEST_F(SnapshotExchangeTest, BlankPeerTakesATransferThatIsMeantForIt) {
  peer_.exchange->set_is_blank(true);
  SnapshotTask task = TaskFor(5);
  task.message.wants_snapshot = true;
  leader_.exchange->Send(task, leader_.events);
  TickUntilEnded();
  EXPECT_TRUE(peer_.store->newest().has_value());
}

TEST_F(SnapshotExchangeTest, BlankPeerTakesTheTransfersOfAnOlderRelease) {
  for (const uint64_t number : {1, 2}) {
    Side empty(kPeer, kLeader);
    empty.exchange->set_is_blank(true);
    SnapshotSender sender({}, {.cluster = kCluster, .from = kLeader, .to = kPeer},
                          {.term = Term{3}, .number = number},
                          leader_.store->Open(MetaOf(5).last).value());
    SnapshotChunk chunk;
    ASSERT_TRUE(sender.NextChunk(chunk));
    std::string frame;
    Encode(chunk, frame);
    empty.exchange->Receive(frame);
    EXPECT_TRUE(empty.store->newest().has_value()) << "transfer " << number;
  }
}

// The peer's core hears of it only when it could survive a power failure there.
TEST_F(SnapshotExchangeTest, MessageFollowsWhenTheDataAreDurable) {
  Order(5);
  while (leader_.transport.messages.empty()) {
    ASSERT_THAT(leader_.events, IsEmpty());
    Tick();
  }
  EXPECT_EQ(leader_.transport.messages[0].log, MetaOf(5).last);
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_EQ(leader_.events[0].kind, SnapshotEvent::Kind::kDelivered);
  EXPECT_EQ(leader_.events[0].peer, kPeer);
  EXPECT_THAT(leader_.events[0].status, IsOk());
  EXPECT_THAT(peer_.events, IsEmpty());
  EXPECT_FALSE(leader_.exchange->is_active());
  EXPECT_FALSE(peer_.exchange->is_active());
  peer_.files.Crash();
  peer_.store.reset();
  peer_.store =
      SnapshotStore::Open(peer_.files, {.directory = "/snapshots", .cluster = kCluster}).value();
  EXPECT_EQ(ReadNewest(*peer_.store).value(), StreamOf(5, kStreamBytes));
}

TEST_F(SnapshotExchangeTest, SnapshotThatIsGoneIsReportedAtOnce) {
  Order(4);
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_EQ(leader_.events[0].kind, SnapshotEvent::Kind::kDelivered);
  EXPECT_EQ(leader_.events[0].status.code(), absl::StatusCode::kNotFound);
  EXPECT_FALSE(leader_.exchange->is_active());
}

TEST_F(SnapshotExchangeTest, UnreadableFilesStayUntilReplacedAndDoNotPileUp) {
  for (uint64_t index = 5; index < 9; ++index) {
    const std::string path = "/snapshots/" + SnapshotFileName(MetaOf(index).last);
    leader_.files.FlipBit(path, kStreamBytes / 2, 0);
    leader_.events.clear();
    Order(index);
    TickUntilEnded();
    EXPECT_FALSE(leader_.store->HasThrough(LogIndex{index}));
    EXPECT_TRUE(absl::IsDataLoss(leader_.store->Open(MetaOf(index).last).status()));
    EXPECT_THAT(leader_.files.Paths(), ::testing::Contains(path));
    ASSERT_THAT(WriteSnapshot(*leader_.store, MetaOf(index + 1), StreamOf(index + 1, kStreamBytes)),
                IsOk());
    EXPECT_THAT(leader_.files.Paths(), ::testing::Contains(path + ".damaged"));
  }
  EXPECT_THAT(
      leader_.files.Paths(),
      ::testing::Contains(::testing::EndsWith(".damaged")).Times(SnapshotStore::kKeptDamaged));
}

TEST_F(SnapshotExchangeTest, SilentPeerIsGivenUpAndMayBeTriedAgain) {
  cut_ = true;
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_FALSE(leader_.events[0].status.ok());
  EXPECT_THAT(leader_.transport.messages, IsEmpty());
  EXPECT_FALSE(leader_.exchange->is_active());

  cut_ = false;
  leader_.events.clear();
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_THAT(leader_.events[0].status, IsOk());
}

TEST_F(SnapshotExchangeTest, SecondOrderForAPeerTakesThePlaceOfTheFirst) {
  Order(5);
  Tick();
  EXPECT_THAT(WriteSnapshot(*leader_.store, MetaOf(8), StreamOf(8, kStreamBytes)), IsOk());
  Order(8);
  TickUntilEnded();
  for (int tick = 0; tick < 5; ++tick) Tick();
  EXPECT_THAT(leader_.events, SizeIs(1)) << "one answer, for the one that counts";
  EXPECT_THAT(leader_.transport.messages, SizeIs(1));
  EXPECT_EQ(peer_.store->newest(), MetaOf(8));
}

TEST_F(SnapshotExchangeTest, ChunksAreResentOnlyAfterTheyLeftTheQueue) {
  SnapshotBacklog& backlog = leader_.transport.backlog.emplace();
  Order(5);
  for (; backlog.dequeued_bytes < 10; ++backlog.dequeued_bytes)
    ASSERT_EQ(TickLeader(kTimeoutTicks / 2), 4);
  EXPECT_THAT(leader_.events, IsEmpty()) << "a slow queue is no timeout";
  backlog.dequeued_bytes = backlog.enqueued_bytes;
  EXPECT_EQ(TickLeader(kTimeoutTicks / 2), 8);
}

TEST_F(SnapshotExchangeTest, ChunksOfAReplacedQueueAreResent) {
  leader_.transport.backlog.emplace();
  Order(5);
  ASSERT_EQ(TickLeader(1), 4);
  leader_.transport.backlog.emplace();
  EXPECT_EQ(TickLeader(kTimeoutTicks / 2), 8);
}

TEST_F(SnapshotExchangeTest, FullQueueGetsOneChunk) {
  leader_.transport.backlog = {.is_full = true};
  Order(5);
  EXPECT_EQ(TickLeader(2), 1);
}

TEST_F(SnapshotExchangeTest, WindowOnASharedLinkOpensWithTheFirstAcknowledgement) {
  leader_.transport.slots = &slots_;
  Order(5);
  EXPECT_EQ(TickLeader(1), 1);
  Tick();
  Tick();
  EXPECT_EQ(TickLeader(1), 4);
}

TEST_F(SnapshotExchangeTest, TransferInAStuckQueueFreesItsSlot) {
  leader_.transport.backlog.emplace();
  leader_.transport.slots = &slots_;
  Order(5);
  RequestAllSlots();
  EXPECT_FALSE(others_.back().is_granted());
  EXPECT_EQ(TickLeader(kTimeoutTicks + 1), 1);
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_FALSE(leader_.events[0].status.ok());
  EXPECT_TRUE(others_.back().is_granted());
}

TEST_F(SnapshotExchangeTest, TransfersBehindASilentOneFailWithoutTakingASlot) {
  RequestAllSlots();
  others_.pop_front();
  Order(5);
  SnapshotExchange behind({.cluster = kCluster, .self = kLeader}, *leader_.store,
                          leader_.transport);
  SnapshotEvents events;
  const auto request = [&] {
    SnapshotTask task = TaskFor(5);
    behind.Send(task, events);
  };
  request();
  const size_t probes = TickLeader(kTimeoutTicks + 1);
  behind.Work(events);
  ASSERT_THAT(events, SizeIs(1));
  EXPECT_EQ(events[0].peer, kPeer);
  EXPECT_TRUE(absl::IsUnavailable(events[0].status));
  EXPECT_THAT(leader_.transport.frames, SizeIs(probes));

  request();
  behind.Work(events);
  EXPECT_THAT(leader_.transport.frames, SizeIs(probes + 1));
}

TEST_F(SnapshotExchangeTest, TransferBehindARefusedOneGetsItsSlot) {
  peer_.files.set_capacity_bytes(kStreamBytes / 2);
  leader_.transport.slots = &slots_;
  Order(5);
  RequestAllSlots();
  TickUntilEnded();
  EXPECT_TRUE(others_.back().is_granted());
}

TEST_F(SnapshotExchangeTest, TransferWaitsForASlotAndThenSendsTheNewestSnapshot) {
  RequestAllSlots();
  Order(5);
  EXPECT_EQ(TickLeader(2 * kTimeoutTicks), 0);
  for (const uint64_t index : {6, 7})
    ASSERT_THAT(WriteSnapshot(*leader_.store, MetaOf(index), StreamOf(index, 100)), IsOk());
  others_.pop_front();
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_THAT(leader_.events[0].status, IsOk());
  EXPECT_EQ(peer_.store->newest(), MetaOf(7));
}

class CheckpointExchangeTest : public SnapshotExchangeTest {
 protected:
  void WriteCheckpoint(uint64_t index) {
    SnapshotMeta meta = MetaOf(index);
    meta.is_checkpoint = true;
    ASSERT_THAT(WriteSnapshot(*leader_.store, meta, "mark"), IsOk());
  }

  void ExpectWaitsForFullSnapshot() {
    EXPECT_EQ(TickLeader(2 * kTimeoutTicks), 0);
    ASSERT_THAT(leader_.events, SizeIs(1));
    EXPECT_EQ(leader_.events[0].kind, SnapshotEvent::Kind::kFullWanted);
    leader_.events.clear();
  }

  // Of the transfer for the checkpoint at `index`.
  SnapshotTask ResumeTask(uint64_t index, uint64_t copy_index) {
    std::unique_ptr<SnapshotWriter> copy = leader_.store->Create(MetaOf(copy_index)).value();
    EXPECT_THAT(copy->Write("state"), IsOk());
    EXPECT_THAT(copy->Complete(), IsOk());
    return {.kind = SnapshotTask::Kind::kResume,
            .message = TaskFor(index).message,
            .copy = std::move(copy)};
  }

  void Resume(SnapshotTask task) {
    leader_.exchange->Send(task, leader_.events);
    TickUntilEnded();
    ASSERT_THAT(leader_.events, SizeIs(1));
    EXPECT_EQ(leader_.events[0].status, task.status);
  }
};

TEST_F(CheckpointExchangeTest, CopyIsSentInPlaceOfACheckpoint) {
  WriteCheckpoint(6);
  Order(6);
  ExpectWaitsForFullSnapshot();
  Resume(ResumeTask(6, 6));
  EXPECT_EQ(ReadNewest(*peer_.store).value(), "state");
}

TEST_F(CheckpointExchangeTest, OlderCopyIsAnnouncedByItsOwnEntry) {
  WriteCheckpoint(6);
  Order(6);
  ExpectWaitsForFullSnapshot();
  Resume(ResumeTask(6, 4));
  EXPECT_EQ(leader_.transport.messages.at(0).log, MetaOf(4).last);
}

TEST_F(CheckpointExchangeTest, CopyThatWasChosenForAnotherMessageIsNotSent) {
  WriteCheckpoint(6);
  Order(6);
  ExpectWaitsForFullSnapshot();
  SnapshotTask stale = ResumeTask(6, 4);
  ++stale.message.context;
  leader_.exchange->Send(stale, leader_.events);
  EXPECT_EQ(TickLeader(2), 0);
}

TEST_F(CheckpointExchangeTest, CheckpointsDuringTheWaitForASlotAreNotSubstituted) {
  RequestAllSlots();
  Order(5);
  WriteCheckpoint(6);
  WriteCheckpoint(7);
  const TransferSlots::Ticket next(slots_, kPeer, nullptr);
  others_.pop_front();
  ExpectWaitsForFullSnapshot();
  EXPECT_FALSE(next.is_granted());
  WriteCheckpoint(9);
  Resume(ResumeTask(5, 8));
  EXPECT_EQ(peer_.store->newest(), MetaOf(8));
}

TEST_F(CheckpointExchangeTest, FailedFullSnapshotFreesTheSlot) {
  leader_.transport.slots = &slots_;
  WriteCheckpoint(6);
  Order(6);
  RequestAllSlots();
  ExpectWaitsForFullSnapshot();
  Resume({.kind = SnapshotTask::Kind::kResume,
          .message = TaskFor(6).message,
          .status = absl::ResourceExhaustedError("disk is full")});
  EXPECT_TRUE(others_.back().is_granted());
}

TEST_F(SnapshotExchangeTest, SnapshotThatCannotBeOpenedAfterTheWaitFreesItsSlot) {
  RequestAllSlots();
  Order(9);
  const TransferSlots::Ticket next(slots_, kPeer, nullptr);
  others_.pop_front();
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_TRUE(absl::IsNotFound(leader_.events[0].status));
  EXPECT_TRUE(next.is_granted());
}

TEST_F(SnapshotExchangeTest, FramesThatAreNoneChangeNothing) {
  for (const char* frame : {"", "x", "something that is no frame of a snapshot at all"}) {
    peer_.exchange->Receive(frame);
  }
  EXPECT_FALSE(peer_.exchange->is_active());
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_THAT(leader_.events[0].status, IsOk());
}

// The leader only sees a refusal; the peer itself has to stop and say why.
TEST_F(SnapshotExchangeTest, PeerWhoseDiskFailsIsToldSoOnce) {
  peer_.files.FailSync(1);
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_FALSE(leader_.events[0].status.ok());
  ASSERT_THAT(peer_.events, SizeIs(1));
  EXPECT_EQ(peer_.events[0].kind, SnapshotEvent::Kind::kNotWritten);
  EXPECT_EQ(peer_.events[0].status, peer_.store->status());
  EXPECT_FALSE(peer_.store->status().ok());
  for (int tick = 0; tick < 5; ++tick) Tick();
  EXPECT_THAT(peer_.events, SizeIs(1));
}

TEST_F(SnapshotExchangeTest, PeerWhoseDiskIsFullRefusesAndTakesItLater) {
  peer_.files.set_capacity_bytes(kStreamBytes / 2);
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_FALSE(leader_.events[0].status.ok());
  EXPECT_THAT(peer_.events, IsEmpty()) << "nothing is lost";
  EXPECT_THAT(peer_.store->status(), IsOk());

  peer_.files.set_capacity_bytes(UINT64_MAX);
  leader_.events.clear();
  Order(5);
  TickUntilEnded();
  ASSERT_THAT(leader_.events, SizeIs(1));
  EXPECT_THAT(leader_.events[0].status, IsOk());
  EXPECT_EQ(peer_.store->newest(), MetaOf(5));
}

TEST_F(SnapshotExchangeTest, CancelledTransferSendsNothingMore) {
  Order(5);
  leader_.exchange->CancelSends();
  for (int tick = 0; tick < 50; ++tick) Tick();
  EXPECT_FALSE(leader_.exchange->is_active());
  EXPECT_THAT(leader_.events, IsEmpty());
  EXPECT_NE(peer_.store->newest(), MetaOf(5));
}

}  // namespace
}  // namespace blixard::raft
