// Two processes' worth of gRPC transports in one, and when their receivers hear of what.
#include "rpc/transport/grpc_transport.h"

#include <gtest/gtest.h>
#include <netdb.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "raft/core/message_codec.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica.h"
#include "raft/storage/wal.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/grpc_wire.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/memory_file_system.h"

namespace blixard::rpc {
namespace {

constexpr raft::ClusterId kCluster{5};
constexpr raft::ReplicaId kOne{1}, kTwo{2};
constexpr absl::Duration kPatience = absl::Seconds(60);

struct Counts : raft::MessageReceiver {
  absl::Status CheckAddress(const raft::Message&) const override { return absl::OkStatus(); }
  void Receive(memory::Pooled<raft::Message>) override { ++messages; }
  void Deliver(memory::Pooled<raft::Message>) override { ++messages; }
  void CarryOut() override {}
  void ReceiveFrame(absl::string_view) override {}
  void ReportDropped() override {}
  void ReportUnreachable(raft::ReplicaId) override { ++unreachable; }

  std::atomic<int> messages{0};
  std::atomic<int> unreachable{0};
};

raft::Message HeartbeatToTwo(uint64_t term) {
  raft::Message heartbeat;
  heartbeat.type = raft::MessageType::kHeartbeat;
  heartbeat.cluster = kCluster;
  heartbeat.from = kOne;
  heartbeat.to = kTwo;
  heartbeat.term = raft::Term{term};
  return heartbeat;
}

// A log whose syncs take too long for a lent thread, and do not end while `hangs` is set.
struct SlowSyncLog : raft::LogStorage {
  explicit SlowSyncLog(raft::LogStorage& wrapped) : log(wrapped) {}

  absl::Status Sync() override {
    absl::SleepFor(absl::Milliseconds(20));
    for (; hangs; absl::SleepFor(absl::Milliseconds(1))) has_hung = true;
    ++syncs;
    return log.Sync();
  }
  absl::Status Append(const std::optional<raft::HardState>& state,
                      absl::Span<const raft::Entry> entries) override {
    return log.Append(state, entries);
  }
  absl::Status CompactThrough(raft::EntryId last) override { return log.CompactThrough(last); }
  absl::Status InstallSnapshot(raft::EntryId last, const raft::HardState& state) override {
    return log.InstallSnapshot(last, state);
  }
  absl::Status SaveFoundingMark(raft::GroupIdentity mark) override {
    return log.SaveFoundingMark(mark);
  }
  bool PrepareStep() override { return log.PrepareStep(); }
  bool WantsPrepare() const override { return log.WantsPrepare(); }
  raft::LogSpace space() const override { return log.space(); }
  raft::LogStorageStats stats() const override { return log.stats(); }

  raft::LogStorage& log;
  std::atomic<int> syncs = 0;
  std::atomic<bool> hangs = false;
  std::atomic<bool> has_hung = false;
};

// The first replica's link to the second. It runs on virtual time, so a probe is due on demand.
class ProbingLink {
 public:
  explicit ProbingLink(const std::string& address)
      : socket_(TcpSocket::Connect(FindAddresses(address, AI_NUMERICHOST)->front()).value()),
        wire_({.cluster = kCluster, .self = kOne, .peer = kTwo, .address = address}) {
    wire_.Begin(output_);
  }

  void Send(const raft::Message& message) {
    std::string bytes;
    raft::EncodeMessage(message, bytes);
    wire_.Send(bytes, output_);
  }

  bool IsProbeAnswered() {
    EXPECT_TRUE(wire_.Tick(now_, output_).ok());
    EXPECT_TRUE(wire_.Tick(now_ += Keepalive::kIdleTime, output_).ok());
    const auto is_answered = [this] { return !wire_.IsOverdue(now_ + Keepalive::kProbeOverdue); };
    return !is_answered() && RunUntil(is_answered);
  }

  template <class Condition>
  bool RunUntil(Condition enough) {
    std::array<char, 4096> input{};
    for (const absl::Time end = absl::Now() + kPatience; absl::Now() < end;) {
      if (enough()) return true;
      const ssize_t sent = send(socket_.fd(), output_.data(), output_.size(), MSG_NOSIGNAL);
      if (sent > 0) output_.erase(0, sent);
      const ssize_t received = recv(socket_.fd(), input.data(), input.size(), 0);
      if (received > 0 && !wire_.Receive({input.data(), size_t(received)}, output_).ok()) break;
      absl::SleepFor(absl::Milliseconds(1));
    }
    return false;
  }

  bool is_established() const { return wire_.is_established(); }

 private:
  const TcpSocket socket_;
  GrpcWire wire_;
  Keepalive::Time now_;
  std::string output_;
};

class GrpcTransportTest : public ::testing::Test {
 protected:
  GrpcTransportTest() {
    auto one = TcpSocket::Listen("127.0.0.1:0"), two = TcpSocket::Listen("127.0.0.1:0");
    addresses_[kOne] = one->LocalAddress();
    addresses_[kTwo] = two->LocalAddress();
  }

  std::unique_ptr<GrpcTransport> Listen(raft::ReplicaId self) {
    auto listening =
        GrpcTransport::Listen({.cluster = kCluster, .self = self, .addresses = addresses_});
    EXPECT_TRUE(listening.ok()) << listening.status();
    return *std::move(listening);
  }

  // Sends heartbeats from the first replica to the second until `enough`.
  template <class Condition>
  bool SendUntil(GrpcTransport& from, Condition enough) {
    const raft::Message heartbeat = HeartbeatToTwo(1);
    for (const absl::Time end = absl::Now() + kPatience; absl::Now() < end;) {
      if (enough()) return true;
      from.Send(heartbeat);
      from.Flush();
      absl::SleepFor(absl::Milliseconds(5));
    }
    return false;
  }

  std::map<raft::ReplicaId, std::string> addresses_;
};

TEST_F(GrpcTransportTest, BringsMessagesToWhomItServes) {
  Counts one, two;
  const auto from = Listen(kOne), to = Listen(kTwo);
  from->Serve(one);
  to->Serve(two);
  EXPECT_TRUE(SendUntil(*from, [&] { return two.messages > 0; }));
  EXPECT_EQ(one.messages, 0);
}

// Stop most likely comes during a Deliver.
TEST_F(GrpcTransportTest, LendsItsThreadAfterEveryDeliveryEvenWhileItStops) {
  struct Borrower : Counts {
    void Deliver(memory::Pooled<raft::Message>) override {
      ++delivered;
      absl::SleepFor(absl::Milliseconds(20));
    }
    void CarryOut() override { carried_out = delivered.load(); }
    std::atomic<int> delivered = 0;
    std::atomic<int> carried_out = 0;
  } two;
  const auto from = Listen(kOne), to = Listen(kTwo);
  to->Serve(two);
  ASSERT_TRUE(SendUntil(*from, [&] { return two.messages + two.delivered > 0; }));
  to->Stop();
  EXPECT_EQ(two.messages, 0) << "Receive wakes another thread";
  EXPECT_EQ(two.carried_out, two.delivered);
}

// Each new term makes the follower write. The first slow write may occupy the thread that answers
// probes, but the next must not.
TEST_F(GrpcTransportTest, SlowDiskDoesNotFailKeepaliveProbes) {
  raft::MemoryFileSystem files;
  auto opened = raft::Wal::Open(
      files, memory::BufferPool::Default(),
      {.directory = "/log", .cluster = kCluster, .replica = kTwo, .segment_bytes = 1 << 20});
  SlowSyncLog log(*opened.value().wal);
  raft::PassThroughPlanner planner;
  raft::JournalStateMachine state;
  const auto transport = Listen(kTwo);
  const auto follower =
      raft::Replica::Start(
          {.cluster = kCluster, .id = kTwo, .voters = {kOne, kTwo}, .election_ticks = 6000},
          {.storage = log, .transport = *transport, .planner = planner, .state_machine = state},
          std::move(opened->recovered), nullptr)
          .value();
  transport->Serve(*follower);
  ProbingLink link(addresses_[kTwo]);
  EXPECT_TRUE(link.RunUntil([&] { return link.is_established(); }));

  link.Send(HeartbeatToTwo(2));
  EXPECT_TRUE(link.RunUntil([&] { return follower->leader() == kOne && log.syncs > 0; }));
  EXPECT_TRUE(link.IsProbeAnswered());

  log.hangs = true;
  link.Send(HeartbeatToTwo(3));
  EXPECT_TRUE(link.RunUntil([&] { return log.has_hung.load(); }));
  EXPECT_TRUE(link.IsProbeAnswered());

  log.hangs = false;
  follower->Stop();
  transport->Stop();
}

TEST_F(GrpcTransportTest, WhatComesBeforeSomebodyIsServedIsLostAndLaterOnesArrive) {
  Counts two;
  const auto from = Listen(kOne), to = Listen(kTwo);
  int sent = 0;
  EXPECT_TRUE(SendUntil(*from, [&] { return ++sent > 100; }));
  to->Serve(two);
  EXPECT_TRUE(SendUntil(*from, [&] { return two.messages > 0; }));
}

TEST_F(GrpcTransportTest, ABrokenConnectionIsReported) {
  Counts one, two;
  const auto from = Listen(kOne);
  auto to = Listen(kTwo);
  from->Serve(one);
  to->Serve(two);
  ASSERT_TRUE(SendUntil(*from, [&] { return two.messages > 0; }));
  const int before = one.unreachable;
  to->Stop();
  to.reset();
  EXPECT_TRUE(SendUntil(*from, [&] { return one.unreachable > before; }));
}

// The receiver goes next: peers that stop too break their streams just then.
TEST_F(GrpcTransportTest, NothingReachesTheReceiverAfterStop) {
  auto one = std::make_unique<Counts>();
  auto two = std::make_unique<Counts>();
  const auto from = Listen(kOne);
  auto to = Listen(kTwo);
  from->Serve(*one);
  to->Serve(*two);
  ASSERT_TRUE(SendUntil(*from, [&] { return two->messages > 0; }));
  from->Stop();
  const int before = one->unreachable;
  to->Stop();
  to.reset();
  int sent = 0;
  EXPECT_TRUE(SendUntil(*from, [&] { return ++sent > 100; }));
  EXPECT_EQ(one->unreachable, before);
  one.reset();
  EXPECT_TRUE(SendUntil(*from, [&] { return ++sent > 200; }));
}

TEST_F(GrpcTransportTest, SaysWhyItCannotListen) {
  const auto first = Listen(kOne);
  EXPECT_EQ(GrpcTransport::Listen({.cluster = kCluster, .self = kOne, .addresses = addresses_})
                .status()
                .code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(GrpcTransport::Listen(
                {.cluster = kCluster, .self = raft::ReplicaId{3}, .addresses = addresses_})
                .status()
                .code(),
            absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace blixard::rpc
