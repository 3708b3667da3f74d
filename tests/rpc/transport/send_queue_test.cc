#include "rpc/transport/send_queue.h"

#include <gtest/gtest.h>

#include <random>
#include <string>

#include "raft/core/message_codec.h"
#include "raft/runtime/replica/proposal_forwarder.h"
#include "raft/storage/snapshot_transfer_codec.h"
#include "tests/seed.h"

namespace blixard::rpc {
namespace {

// Records the batches of chunks and those of messages separately.
class SendQueueTest : public ::testing::Test, public PeerWire {
 protected:
  void Begin(std::string&) override {}
  void Send(absl::string_view batch, std::string&) override {
    (raft::IsSnapshotChunk(batch) ? chunks_ : messages_).append(batch.data(), batch.size());
  }
  absl::Status Receive(absl::string_view, std::string&) override { return absl::OkStatus(); }
  size_t held_back() const override { return 0; }

  static memory::Buffer Payload(size_t bytes) {
    return memory::BufferPool::Default().AcquireCopy(std::string(bytes, 'x')).value();
  }
  static std::string Chunk(size_t bytes) {
    std::string frame;
    raft::Encode(raft::SnapshotChunk{.data = Payload(bytes)}, frame);
    return frame;
  }
  raft::Message NextAppend(size_t bytes) {
    raft::Message append;
    append.type = raft::MessageType::kAppend;
    append.log.index = {last_index_++};
    raft::Entry& entry = append.entries.emplace_back();
    entry.index = {last_index_};
    entry.payload = Payload(bytes);
    return append;
  }
  void Round() {
    std::string unused;
    queue_.SendRound(*this, unused);
  }

  SendQueue queue_{kMaxWaitingBytes};
  std::string chunks_, messages_;
  uint64_t last_index_ = 0;
};

TEST_F(SendQueueTest, SnapshotsKeepAFifthWhateverTheSizeOfEntries) {
  for (const size_t entry_bytes : {100, 70'000, 500'000}) {
    chunks_ = messages_ = "";
    queue_.Clear();
    while (queue_.HasRoom(SendQueue::Class::kEntries, 0)) queue_.Push(NextAppend(entry_bytes));
    while (messages_.size() < (8 << 20)) {
      while (!queue_.backlog().is_full) queue_.Push(Chunk(64 << 10));
      ASSERT_TRUE(queue_.HasRoom(SendQueue::Class::kSnapshots, 0));
      Round();
    }
    EXPECT_NEAR(100 * chunks_.size() / (chunks_.size() + messages_.size()), 20, 2) << entry_bytes;
  }
}

TEST_F(SendQueueTest, EachClassArrivesCompleteAndInOrder) {
  std::mt19937 random(TestSeed());
  std::string chunks, messages;
  for (int step = 0; step < 500; ++step) {
    const raft::Message append = NextAppend(1 + random() % (1 << random() % 18));
    const std::string chunk = Chunk(1 + random() % (1 << random() % 17));
    queue_.Push(append);
    queue_.Push(chunk);
    raft::EncodeMessage(append, messages);
    chunks += chunk;
    if (random() % 4 == 0) Round();
    ASSERT_EQ(queue_.backlog().enqueued_bytes, chunks.size());
    ASSERT_EQ(queue_.backlog().dequeued_bytes, chunks_.size());
  }
  while (queue_.bytes() > 0) Round();
  EXPECT_TRUE(chunks_ == chunks);
  EXPECT_TRUE(messages_ == messages);
}

TEST_F(SendQueueTest, ProbeIsSkippedOnlyWhileItIsQueued) {
  raft::Message probe = NextAppend(100'000);
  const size_t bytes = raft::EncodedMessageBytes(probe);
  for (int i = 0; i < 3; ++i) queue_.Push(probe);
  EXPECT_EQ(queue_.bytes(), bytes);
  while (queue_.bytes() > 0) Round();
  queue_.Push(probe);
  ++probe.context;
  queue_.Push(probe);
  EXPECT_EQ(queue_.bytes(), 2 * bytes);
}

TEST_F(SendQueueTest, AcknowledgementsHaveRoomAmongChunks) {
  while (queue_.HasRoom(SendQueue::Class::kSnapshots, 0)) queue_.Push(Chunk(64 << 10));
  std::string ack;
  raft::Encode(raft::SnapshotAck{}, ack);
  EXPECT_TRUE(queue_.HasRoom(SendQueue::ClassOf(ack), 0));
  EXPECT_FALSE(queue_.HasRoom(SendQueue::ClassOf(ack), kMaxWaitingBytes - queue_.bytes()));
}

TEST_F(SendQueueTest, NoteWithAPayloadDelaysNoHeartbeat) {
  raft::Message note;
  note.type = raft::MessageType::kReadIndexReply;
  EXPECT_EQ(SendQueue::ClassOf(note), SendQueue::Class::kControl);
  note.payload = memory::BufferPool::Default().AcquireCopy("a proposal").value();
  EXPECT_EQ(SendQueue::ClassOf(note), SendQueue::Class::kForwarded);
}

// Unlike entries, an outcome that is dropped is not sent again.
TEST_F(SendQueueTest, LargestOutcomesOfAFollowerFitBesideEntriesAndProposals) {
  using raft::ProposalForwarder;
  while (queue_.HasRoom(SendQueue::Class::kEntries, 0)) queue_.Push(NextAppend(100'000));
  raft::Message note;
  note.type = raft::MessageType::kReadIndexReply;
  note.payload = Payload(4096);
  while (queue_.forward_backlog() == raft::ForwardBacklog::kShort) queue_.Push(note);
  EXPECT_EQ(queue_.forward_backlog(), raft::ForwardBacklog::kLong);
  while (queue_.forward_backlog() != raft::ForwardBacklog::kFull) queue_.Push(note);
  note.payload = Payload(ProposalForwarder::kMaxOutcomeBytes);
  for (size_t i = 0; i < ProposalForwarder::kMaxSent; ++i) {
    ASSERT_TRUE(queue_.HasRoom(SendQueue::Class::kForwarded, 0)) << i;
    queue_.Push(note);
  }
  EXPECT_FALSE(queue_.HasRoom(SendQueue::Class::kForwarded, 0));
  EXPECT_TRUE(queue_.HasRoom(SendQueue::Class::kSnapshots, 0));
  EXPECT_TRUE(queue_.HasRoom(SendQueue::Class::kControl, 0));
}

TEST_F(SendQueueTest, DiscardedChunksCountAsDequeued) {
  queue_.Push(Chunk(100));
  queue_.Clear();
  EXPECT_EQ(queue_.backlog().dequeued_bytes, Chunk(100).size());
}

}  // namespace
}  // namespace blixard::rpc
