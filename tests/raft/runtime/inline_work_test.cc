// Which writes and applies run on the thread that brings them, and which get a thread of their own.
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/checksum.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica.h"
#include "raft/storage/wal.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/runtime/stateless_machine.h"
#include "tests/raft/storage/memory_file_system.h"

namespace blixard::raft {
namespace {

// Replica 2 of 2. The test plays its leader, and lends it its thread as a transport does.
class InlineWorkTest : public ::testing::Test, public Transport, public StatelessMachine {
 protected:
  // Whether the test's own thread did it.
  struct Inline {
    bool write = false;
    bool apply = false;
  };

  void Start(bool inline_applies) {
    auto opened = Wal::Open(files_, memory::BufferPool::Default(),
                            {.directory = "/log", .cluster = kCluster, .replica = kFollower});
    ASSERT_TRUE(opened.ok()) << opened.status();
    wal_ = std::move(opened->wal);
    auto replica = Replica::Start(
        {.cluster = kCluster,
         .id = kFollower,
         .voters = {kLeader, kFollower},
         .tick = absl::Hours(1),
         .inline_applies = inline_applies},
        {.storage = *wal_, .transport = *this, .planner = planner_, .state_machine = *this},
        std::move(opened->recovered), nullptr);
    ASSERT_TRUE(replica.ok()) << replica.status();
    replica_ = *std::move(replica);
  }

  // Sends one message, whose last `uncommitted` entries are not committed yet.
  void Deliver(size_t entries, size_t entry_bytes, uint64_t uncommitted) {
    memory::Pooled<Message> append = AcquireMessage();
    append->type = MessageType::kAppend;
    append->cluster = kCluster;
    append->from = kLeader;
    append->to = kFollower;
    append->term = {1};
    append->log = last_;
    const std::string payload(entry_bytes, 'x');
    while (append->entries.size() < entries) {
      last_ = {.term = {1}, .index = last_.index + 1};
      Entry& entry = append->entries.emplace_back();
      entry.term = last_.term;
      entry.index = last_.index;
      entry.type = EntryType::kCommand;
      entry.payload = memory::BufferPool::Default().AcquireCopy(payload).value();
      entry.payload_crc32c = PayloadCrc32c(payload);
    }
    append->commit = last_.index - uncommitted;
    replica_->Deliver(std::move(append));
    replica_->CarryOut();
  }

  void AwaitAppliedExceptFor(uint64_t entries) {
    ReplicaGroup::Await([&] { return applied_ == last_.index.value - entries; }, "the apply");
  }

  Replica& replica() { return *replica_; }

  // Sends one message of committed entries, and waits until they are applied.
  Inline Replicate(size_t entries, size_t entry_bytes) {
    Deliver(entries, entry_bytes, /*uncommitted=*/0);
    AwaitAppliedExceptFor(0);
    absl::SleepFor(absl::Milliseconds(1));  // usually enough for the replica's threads to rest
    return {.write = writer_ == std::this_thread::get_id(),
            .apply = applier_ == std::this_thread::get_id()};
  }

 private:
  static constexpr ClusterId kCluster{1};
  static constexpr ReplicaId kLeader{1};
  static constexpr ReplicaId kFollower{2};

  // Whoever wrote the log acknowledges it.
  void Send(const Message& message) override {
    if (message.type == MessageType::kAppendReply) writer_ = std::this_thread::get_id();
  }
  void Flush() override {}

  void Apply(EntryId id, absl::string_view /*payload*/, OutcomeSink& /*outcomes*/) override {
    applier_ = std::this_thread::get_id();
    applied_ = id.index.value;
  }

  EntryId last_;
  std::atomic<std::thread::id> writer_;
  std::atomic<std::thread::id> applier_;
  std::atomic<uint64_t> applied_ = 0;
  MemoryFileSystem files_;
  std::unique_ptr<Wal> wal_;
  PassThroughPlanner planner_;
  std::unique_ptr<Replica> replica_;
};

TEST_F(InlineWorkTest, PackedEntryWakesNoThreadWithInlineApplies) {
  Start(/*inline_applies=*/true);
  Inline done;
  for (int i = 0; i < 1000 && !(done.write && done.apply); ++i) done = Replicate(1, 16 << 10);
  EXPECT_TRUE(done.write);
  EXPECT_TRUE(done.apply);
}

TEST_F(InlineWorkTest, QuickAppliesDoNotBringALargeOneOntoTheProtocolsThread) {
  Start(/*inline_applies=*/false);
  for (int i = 0; i < 20; ++i) {
    Replicate(1, 4000);
    EXPECT_FALSE(Replicate(1, 16 << 10).apply) << "entry " << i;
  }
}

TEST_F(InlineWorkTest, TransportGoesOnReadingWhileALargeMessageIsWritten) {
  Start(/*inline_applies=*/true);
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(Replicate(3, 32 << 10).write) << "message " << i;
}

// There are no ticks, so nothing else could wake the apply thread.
TEST_F(InlineWorkTest, BusyFollowerAppliesEverythingWithTheNextMessageWithoutEntries) {
  Start(/*inline_applies=*/false);
  for (int burst = 0; burst < 20; ++burst) {
    for (int i = 0; i < 4; ++i) Deliver(1, 8 << 10, /*uncommitted=*/1);
    Deliver(0, 0, /*uncommitted=*/0);
    AwaitAppliedExceptFor(0);
  }
}

TEST_F(InlineWorkTest, BusyFollowerDoesNotDelayAppliesWhileAReadWaits) {
  Start(/*inline_applies=*/false);
  Replicate(1, 8 << 10);
  ReadBox reads;
  ASSERT_TRUE(replica().Read({.listener = &reads}).ok());
  for (int i = 0; i < 50; ++i) {
    Deliver(1, 8 << 10, /*uncommitted=*/1);
    AwaitAppliedExceptFor(1);
  }
  replica().Stop();
}

// Proposes again from each answer, until `left` is used up.
class RepeatingCaller : public ProposalListener {
 public:
  RepeatingCaller(Replica& replica, int proposals) : replica_(replica), left_(proposals) {}

  void Propose() {
    if (left_-- <= 0) return;
    memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
    proposal->request.assign(256, 'x');
    proposal->listener = this;
    EXPECT_TRUE(replica_.Propose(proposal).ok());
  }
  void OnProposalEnd(const RaftProposal& /*proposal*/, ProposalEnd end) override {
    Propose();
    if (end == ProposalEnd::kCommitted) ++committed_;
  }
  int committed() const { return committed_; }

 private:
  Replica& replica_;
  std::atomic<int> left_;
  std::atomic<int> committed_ = 0;
};

// There are no ticks, so a lost wake-up would leave the held proposals waiting.
TEST(InlineLeaderWorkTest, ProposalsFromTheApplyThreadAreAllCommitted) {
  ReplicaGroup group(ReplicaGroupOptions{
      .size = 1, .configure = [](ReplicaConfig& config) { config.tick = absl::Hours(1); }});
  group.Start(1);
  group.Elect();
  for (const int in_flight : {20, 64, 300}) {
    RepeatingCaller caller(group.replica(1), 10 * in_flight);
    for (int i = 0; i < in_flight; ++i) caller.Propose();
    ReplicaGroup::Await([&] { return caller.committed() == 10 * in_flight; }, "all proposals");
  }
}

// The transport's thread may have to send the rest of such a batch.
TEST(InlineLeaderWorkTest, LargeWriteDoesNotKeepTheThreadThatBroughtIt) {
  ReplicaGroup group(ReplicaGroupOptions{
      .size = 1, .configure = [](ReplicaConfig& config) { config.tick = absl::Hours(1); }});
  group.Start(1);
  group.Elect();
  AnswerBox box;
  constexpr size_t kProposals = 30;  // two full entries
  for (size_t round = 1; round <= 10; ++round) {
    {
      const auto hung = group.disk(1).Hang();
      group.replica(1).Gather();
      for (size_t i = 0; i < kProposals; ++i) {
        ASSERT_TRUE(group.Propose(1, std::string(4096, 'x'), box).ok());
      }
      group.replica(1).CarryOut();
    }
    EXPECT_EQ(box.Await(round * kProposals).back().end, ProposalEnd::kCommitted);
  }
}

}  // namespace
}  // namespace blixard::raft
