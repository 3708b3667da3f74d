// What a peer sent is handed over message by message; without memory for one the receiver is told.
#include "rpc/transport/message_intake.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/message.h"
#include "raft/core/message_codec.h"
#include "raft/runtime/message_receiver.h"
#include "raft/runtime/pool_budgets.h"
#include "raft/runtime/replica.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/tcp_stream.h"
#include "rpc/transport/tcp_wire.h"

namespace blixard::rpc {
namespace {

class Counting : public raft::MessageReceiver {
 public:
  absl::Status CheckAddress(const raft::Message&) const override { return absl::OkStatus(); }
  void Receive(memory::Pooled<raft::Message>) override { ++received; }
  void Deliver(memory::Pooled<raft::Message>) override { ++delivered; }
  void CarryOut() override { ++carried_out; }
  void ReceiveFrame(absl::string_view) override {}
  void ReportDropped() override { ++dropped; }
  void ReportUnreachable(raft::ReplicaId) override {}

  int received = 0;
  int delivered = 0;
  int carried_out = 0;
  int dropped = 0;
};

std::string TwoMessages() {
  std::string bytes;
  for (int i = 0; i < 2; ++i) raft::EncodeMessage(raft::Message{}, bytes);
  return bytes;
}

TEST(MessageIntakeTest, EveryMessageIsHandedOver) {
  Counting replica;
  EXPECT_TRUE(MessageIntake(replica, MessageIntake::Thread::kLent).Take(TwoMessages()).ok());
  EXPECT_EQ(replica.delivered, 2);
  EXPECT_EQ(replica.carried_out, 1);
  EXPECT_TRUE(MessageIntake(replica, MessageIntake::Thread::kNotLent).Take(TwoMessages()).ok());
  EXPECT_EQ(replica.received, 2);
  EXPECT_EQ(replica.carried_out, 1);
  EXPECT_EQ(replica.dropped, 0);
}

// A follower with many groups can forward all proposals of its pool at once, and none is sent
// again.
TEST(MessageIntakeTest, TakesAsManyNotesAsAProcessHasProposals) {
  class Busy final : public Counting {
   public:
    void Receive(memory::Pooled<raft::Message> message) override {
      queued_.push_back(std::move(message));
    }

   private:
    std::vector<memory::Pooled<raft::Message>> queued_;
  } replicas;
  std::string bytes;
  for (size_t i = 0; i < raft::kProposalBudget.Total(); ++i)
    raft::EncodeMessage(raft::Message{}, bytes);
  EXPECT_TRUE(MessageIntake(replicas, MessageIntake::Thread::kNotLent).Take(bytes).ok());
  EXPECT_EQ(replicas.dropped, 0);
}

TEST(MessageIntakeTest, BatchesThatArriveTogetherOverTcpAreCarriedOutTogether) {
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  const TcpSocket sender(ends[0]);
  Counting replica;
  MessageIntake intake(replica, MessageIntake::Thread::kLent);
  const TcpHello hello = {
      .cluster = raft::ClusterId{1}, .from = raft::ReplicaId{1}, .to = raft::ReplicaId{2}};
  TcpStream stream(TcpSocket(ends[1]), hello.cluster, hello.to, intake, [](const TcpHello&) {});
  TcpWire wire(hello);
  std::string bytes;
  wire.Begin(bytes);
  for (int i = 0; i < 3; ++i) wire.Send(TwoMessages(), bytes);
  ASSERT_EQ(send(sender.fd(), bytes.data(), bytes.size(), 0), std::ssize(bytes));
  EXPECT_TRUE(stream.OnReadable().ok());
  EXPECT_EQ(replica.delivered, 6);
  EXPECT_EQ(replica.carried_out, 1);

  bytes.clear();
  wire.Send(TwoMessages(), bytes);
  wire.Send("damage", bytes);
  ASSERT_EQ(send(sender.fd(), bytes.data(), bytes.size(), 0), std::ssize(bytes));
  EXPECT_FALSE(stream.OnReadable().ok());
  EXPECT_EQ(replica.delivered, 8);
  EXPECT_EQ(replica.carried_out, 2) << "what came before the damage must not wait";
}

TEST(MessageIntakeTest, ReceiverIsToldWhenNoMessageIsLeft) {
  Counting replica;
  MessageIntake intake(replica, MessageIntake::Thread::kNotLent);
  std::vector<memory::Pooled<raft::Message>> all;
  while (memory::Pooled<raft::Message> one = raft::AcquireMessage()) all.push_back(std::move(one));
  EXPECT_TRUE(intake.Take(TwoMessages()).ok()) << "the connection is in order";
  EXPECT_EQ(replica.received, 0);
  EXPECT_EQ(replica.dropped, 1);
  all.clear();
  EXPECT_TRUE(intake.Take(TwoMessages()).ok());
  EXPECT_EQ(replica.received, 2);
  EXPECT_EQ(replica.dropped, 1);
}

}  // namespace
}  // namespace blixard::rpc
