// Both transports, while the receiver does not read and the sender's queue fills.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/time/clock.h"
#include "raft/core/checksum.h"
#include "raft/storage/snapshot_transfer_codec.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::rpc {
namespace {

struct PausingReceiver final : raft::MessageReceiver {
  absl::Status CheckAddress(const raft::Message&) const override { return absl::OkStatus(); }
  void Receive(memory::Pooled<raft::Message> message) override {
    is_paused.wait(true);
    is_connected = true;
    if (message->type == raft::MessageType::kVote) bulk_before_vote = chunks + appends;
    if (message->type == raft::MessageType::kAppend && ++appends == 1)
      chunks_before_append = chunks.load();
  }
  void Deliver(memory::Pooled<raft::Message> message) override { Receive(std::move(message)); }
  void CarryOut() override {}
  void ReceiveFrame(absl::string_view) override {
    is_paused.wait(true);
    ++chunks;
  }
  void ReportDropped() override {}
  void ReportUnreachable(raft::ReplicaId) override {}

  std::atomic<bool> is_paused = false, is_connected = false;
  std::atomic<int> chunks = 0, appends = 0, bulk_before_vote = -1, chunks_before_append = -1;
};

template <class Wire>
class CongestedLinkTest : public ::testing::Test {
 protected:
  static constexpr raft::ClusterId kFleet{5};
  static constexpr raft::ReplicaId kFrom{1}, kTo{2};
  static constexpr int kBuffered = 32;  // payloads that may be in the sockets and HTTP/2

  void SetUp() override {
    const std::map<raft::ReplicaId, std::string> addresses = {
        {kFrom, TcpSocket::Listen("127.0.0.1:0")->LocalAddress()},
        {kTo, TcpSocket::Listen("127.0.0.1:0")->LocalAddress()}};
    to_ = Wire::Listen({.cluster = kFleet, .self = kTo, .addresses = addresses}).value();
    from_ = Wire::Listen({.cluster = kFleet, .self = kFrom, .addresses = addresses}).value();
    to_->Serve(receiver_);
    ASSERT_TRUE(ResumeUntil([&] {
      Send(raft::MessageType::kHeartbeat);
      return receiver_.is_connected.load();
    }));
    receiver_.is_paused = true;
  }

  bool ResumeUntil(const std::function<bool()>& holds) {
    receiver_.is_paused = false;
    receiver_.is_paused.notify_all();
    for (int i = 0; i < 4000 && !holds(); ++i) absl::SleepFor(absl::Milliseconds(5));
    return holds();
  }

  void Send(raft::MessageType type, uint64_t group = 1) {
    raft::Message message;
    message.type = type;
    message.cluster = raft::ClusterId{group};
    message.from = kFrom;
    message.to = kTo;
    message.term = {1};
    if (type == raft::MessageType::kAppend) {
      raft::Entry& entry = message.entries.emplace_back();
      entry.term = {1};
      entry.index = {1};
      entry.type = raft::EntryType::kCommand;
      entry.payload = payload_;
      entry.payload_crc32c = raft::PayloadCrc32c(payload_.view());
    }
    from_->Send(message);
    from_->Flush();
  }

  void SendChunks(int count) {
    std::string frame;
    raft::Encode(raft::SnapshotChunk{.data = payload_}, frame);
    for (int i = 0; i < count; ++i) from_->SendFrame(kTo, frame);
    from_->Flush();
  }

  const memory::Buffer payload_ =
      memory::BufferPool::Default().AcquireCopy(std::string(64 << 10, 'x')).value();
  PausingReceiver receiver_;
  std::unique_ptr<Wire> to_, from_;
};

using CongestedWires = ::testing::Types<TcpTransport, GrpcTransport>;
TYPED_TEST_SUITE(CongestedLinkTest, CongestedWires);

TYPED_TEST(CongestedLinkTest, VotesAndEntriesOvertakeSnapshots) {
  PausingReceiver& got = this->receiver_;
  this->SendChunks(128);
  this->Send(raft::MessageType::kVote);
  this->Send(raft::MessageType::kAppend);
  ASSERT_TRUE(this->ResumeUntil([&] { return got.chunks == 128 && got.appends == 1; }));
  EXPECT_GE(got.bulk_before_vote, 0);
  EXPECT_LT(got.bulk_before_vote, this->kBuffered);
  EXPECT_LT(got.chunks_before_append, this->kBuffered);
}

TYPED_TEST(CongestedLinkTest, EntriesCrowdOutNeitherVotesNorSnapshots) {
  PausingReceiver& got = this->receiver_;
  for (uint64_t group = 1; group <= 400; ++group) this->Send(raft::MessageType::kAppend, group);
  const uint64_t dropped = this->from_->counters().link_full;
  EXPECT_GT(dropped, 0);
  this->SendChunks(16);
  this->Send(raft::MessageType::kVote);
  EXPECT_EQ(this->from_->counters().link_full, dropped);
  ASSERT_TRUE(this->ResumeUntil(
      [&] { return this->HasFailure() || (got.chunks == 16 && got.bulk_before_vote >= 0); }));
  EXPECT_LT(got.bulk_before_vote, this->kBuffered);
}

}  // namespace
}  // namespace blixard::rpc
