// When a leader hands over, and to whom, on virtual time.
#include "raft/runtime/replica/succession.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "tests/raft/core/driven_node.h"

namespace blixard::raft {
namespace {

// Three replicas, of which 1 leads at first. A tick is 100 ms.
class SuccessionTest : public testing::Test, private Transport {
 protected:
  struct Member {
    std::unique_ptr<DrivenNode> node;
    std::unique_ptr<Succession> succession;
    SoftState state;
    uint64_t spare_bytes = 500;
    uint32_t priority = kHighestPriority;
    bool is_up = true;
    bool reads_notes = true;
    bool gets_entries = true;
  };

  void Start() {
    for (uint64_t id = 1; id <= 3; ++id) {
      Member& member = members_[id];
      member.node = std::make_unique<DrivenNode>(RawNodeConfig{.cluster = ClusterId{1},
                                                               .id = ReplicaId{id},
                                                               .incarnation = 1,
                                                               .priority = member.priority},
                                                 FirstOf(3));
      member.succession = std::make_unique<Succession>(
          config_, Node(id), static_cast<Transport&>(*this),
          Succession::Options{.spare_bytes = [&member] { return member.spare_bytes; }});
    }
    Node(1).Campaign();
    ASSERT_EQ(LeaderAfter(1), 1U);
  }

  RawNode& Node(uint64_t id) { return *members_[id].node->operator->(); }

  uint64_t LeaderAfter(int seconds, const std::array<uint64_t, 3>& write_ms = {}) {
    for (int tick = 0; tick < 10 * seconds; ++tick) {
      for (auto& [id, member] : members_) {
        if (!member.is_up) continue;
        if (write_ms.at(id - 1) != 0) member.succession->OnWrite(write_ms.at(id - 1) * 1'000'000);
        Node(id).Tick();
        member.succession->Tick();
        Work(id);
      }
      Deliver();
    }
    return static_cast<uint64_t>(Node(1).leader());
  }

  // Asks replica 1.
  void RequestTransfer(uint64_t to = 0) {
    members_[1].succession->Transfer(
        {.kind = ReplicaRequest::Kind::kTransfer,
         .to = ReplicaId{to},
         .done = [this](const absl::Status& end) { ends_.push_back(end.code()); }});
  }

  std::vector<absl::StatusCode> ends_;
  ReplicaConfig config_ = {.tick = absl::Milliseconds(100)};
  std::map<uint64_t, Member> members_;

 private:
  void Send(const Message& message) override { in_flight_.push_back(message); }
  void Flush() override {}

  void Work(uint64_t id) {
    for (const Message& message : members_[id].node->Work()) Send(message);
    const SoftState now = {.leader = Node(id).leader(), .role = Node(id).role()};
    if (std::exchange(members_[id].state, now) != now)
      members_[id].succession->OnLeadershipChange();
  }

  void Deliver() {
    for (; !in_flight_.empty(); in_flight_.pop_front()) {
      Message& message = in_flight_.front();
      const auto to = static_cast<uint64_t>(message.to);
      if (!members_[to].is_up ||
          (!members_[to].gets_entries && message.type == MessageType::kAppend))
        continue;
      if (IsPeerNote(message) && members_[to].reads_notes) {
        members_[to].succession->OnNote(ReadPeerNote(message));
      } else {
        EXPECT_EQ(Node(to).Step(message), absl::OkStatus());
      }
      Work(to);
    }
  }

  std::deque<Message> in_flight_;
};

TEST_F(SuccessionTest, LeaderWithoutSpaceHandsOverToTheVoterWithTheMost) {
  Start();
  members_[3].spare_bytes = 501;
  EXPECT_EQ(LeaderAfter(10), 1U);
  members_[1].succession->set_lacks_space(true);
  EXPECT_EQ(LeaderAfter(3), 3U);
}

TEST_F(SuccessionTest, VoterThatIsFullStalledOrDownGetsNoLeadership) {
  Start();
  members_[1].succession->set_lacks_space(true);
  members_[2].spare_bytes = 0;
  members_[3].succession->set_stalled(true);
  EXPECT_EQ(LeaderAfter(10), 1U);
  members_[3].succession->set_stalled(false);
  members_[3].is_up = false;
  EXPECT_EQ(LeaderAfter(10), 1U);
  EXPECT_EQ(Node(1).GetStatus().transferee, kNoReplica);
}

TEST_F(SuccessionTest, VoterOfAnOlderReleaseIsTheLastResort) {
  Start();
  members_[1].succession->set_lacks_space(true);
  members_[2].spare_bytes = 0;
  members_[3].reads_notes = false;
  EXPECT_EQ(LeaderAfter(4), 1U);
  EXPECT_EQ(LeaderAfter(2), 3U);
}

TEST_F(SuccessionTest, StoppingLeaderSkipsVotersThatStopOrHavePriorityZero) {
  members_[2].priority = 0;
  Start();
  members_[3].succession->PrepareToStop();
  members_[1].succession->PrepareToStop();
  EXPECT_TRUE(members_[1].succession->is_handing_over());
  EXPECT_EQ(LeaderAfter(1), 1U);
  EXPECT_FALSE(members_[1].succession->is_handing_over());
}

TEST_F(SuccessionTest, FastestDiskTakesOverFromOneThatWasSlowForLong) {
  Start();
  EXPECT_EQ(LeaderAfter(30, {100, 3, 2}), 1U);
  EXPECT_EQ(LeaderAfter(2, {100, 3, 2}), 3U);
}

TEST_F(SuccessionTest, DiskIsSlowOnlyByBothMeasures) {
  Start();
  EXPECT_EQ(LeaderAfter(60, {100, 21, 21}), 1U);
  EXPECT_EQ(LeaderAfter(60, {19, 1, 1}), 1U);
  EXPECT_EQ(LeaderAfter(60, {100, 20, 21}), 2U);
}

TEST_F(SuccessionTest, FastWritesRestartTheTimeoutAndIdleTimeDoesNot) {
  Start();
  EXPECT_EQ(LeaderAfter(30, {100, 2, 0}), 1U);
  EXPECT_EQ(LeaderAfter(1, {2, 2, 0}), 1U);
  EXPECT_EQ(LeaderAfter(30, {100, 2, 0}), 1U);
  EXPECT_EQ(LeaderAfter(3), 1U);
  EXPECT_EQ(LeaderAfter(2, {100, 2, 0}), 2U);
}

TEST_F(SuccessionTest, DisksThatAreSlowByTurnsDoNotPassLeadershipBackAndForth) {
  Start();
  EXPECT_EQ(LeaderAfter(40, {100, 2, 0}), 2U);
  EXPECT_EQ(LeaderAfter(40, {2, 100, 0}), 1U);
  EXPECT_EQ(LeaderAfter(540, {100, 2, 0}), 1U);
  EXPECT_EQ(LeaderAfter(20, {100, 2, 0}), 2U);
}

TEST_F(SuccessionTest, InfiniteTimeoutKeepsASlowLeader) {
  config_.slow_disk_timeout = absl::InfiniteDuration();
  Start();
  EXPECT_EQ(LeaderAfter(3600, {100, 2, 2}), 1U);
}

TEST(ChooseSuccessorTest, BalanceRespectsPriorityAndIsStable) {
  const auto moves = [](Fitness voter) {
    voter.id = ReplicaId{2};
    voter.spare_bytes = 1;
    voter.can_lead = voter.is_current = true;
    return ChooseSuccessor(TransferReason::kBalance, {.write_ns = 1, .priority = 4, .leaders = 10},
                           {voter}) != kNoReplica;
  };
  EXPECT_TRUE(moves({.priority = 4, .leaders = 8, .balances = true}));
  EXPECT_FALSE(moves({.priority = 4, .leaders = 9, .balances = true}));
  EXPECT_FALSE(moves({.priority = 4, .leaders = 0, .balances = false}));
  EXPECT_FALSE(moves({.priority = 3, .leaders = 0, .balances = true}));
  EXPECT_FALSE(moves({.write_ns = kSlowWriteNs, .priority = 5, .balances = true}));
  EXPECT_TRUE(moves({.priority = 5, .leaders = 99, .balances = true}));
}

TEST_F(SuccessionTest, VoterThatHasAnsweredIsNotTakenForAnOlderRelease) {
  Start();
  for (auto& [id, member] : members_) member.succession->set_lacks_space(true);
  LeaderAfter(3);
  members_[2].reads_notes = false;
  LeaderAfter(20);
  EXPECT_EQ(Node(1).term(), Term{1});
}

TEST_F(SuccessionTest, LaggingVoterIsPassedOver) {
  Start();
  members_[2].gets_entries = false;
  members_[3].spare_bytes = 0;
  ASSERT_TRUE(Node(1).Propose(BufferOf("x")).ok());
  EXPECT_EQ(LeaderAfter(40, {100, 2, 0}), 1U);
  EXPECT_EQ(Node(1).GetStatus().transferee, kNoReplica);
  members_[1].succession->PrepareToStop();
  EXPECT_EQ(LeaderAfter(1), 3U);
}

TEST_F(SuccessionTest, RequestedTransferRanksTheVotersAndLeavesTheLeaderEligible) {
  members_[2].priority = 0;
  Start();
  RequestTransfer();
  EXPECT_EQ(LeaderAfter(1), 3U);
  EXPECT_EQ(ends_, std::vector{absl::StatusCode::kOk});
  members_[3].succession->PrepareToStop();
  EXPECT_EQ(LeaderAfter(1), 1U);
}

TEST_F(SuccessionTest, RequestedTransferFallsBackToTheLongestLog) {
  members_[3].priority = 0;
  Start();
  members_[2].gets_entries = false;
  ASSERT_TRUE(Node(1).Propose(BufferOf("x")).ok());
  LeaderAfter(2);
  RequestTransfer();
  EXPECT_EQ(LeaderAfter(1), 3U);
}

TEST_F(SuccessionTest, RequestedTransferReachesVotersOfAnOlderRelease) {
  Start();
  members_[2].reads_notes = members_[3].reads_notes = false;
  RequestTransfer();
  EXPECT_EQ(LeaderAfter(1), 2U);
}

TEST_F(SuccessionTest, NextRequestEndsTheWaitForReports) {
  Start();
  RequestTransfer();
  EXPECT_TRUE(ends_.empty());
  RequestTransfer();
  EXPECT_EQ(Node(1).GetStatus().transferee, ReplicaId{2});
  RequestTransfer();
  RequestTransfer(3);
  EXPECT_EQ(Node(1).GetStatus().transferee, ReplicaId{3});
  EXPECT_EQ(ends_, std::vector(4, absl::StatusCode::kOk));
}

TEST_F(SuccessionTest, WaitingRequestEndsWithTheTermOrTheReplica) {
  Start();
  RequestTransfer();
  members_[1].succession->OnLeadershipChange();
  RequestTransfer();
  members_[1].succession->End();
  EXPECT_EQ(ends_, std::vector(2, absl::StatusCode::kUnavailable));
}

}  // namespace
}  // namespace blixard::raft
