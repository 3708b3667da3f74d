#include "raft/runtime/replica/membership_requests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/configuration_change.h"
#include "raft/core/feature_level.h"
#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/ready_batch.h"
#include "tests/raft/core/driven_node.h"

namespace blixard::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The only voter, in office, whose disk and state machine are instant.
class MembershipRequestsTest : public ::testing::Test {
 protected:
  MembershipRequestsTest() { Start({}); }

  void Start(const FeatureLevel& newest) {
    RestoredLog restored;
    restored.snapshot.configuration.voters = {ReplicaId{1}};
    node_ =
        RawNode::Create(
            {.cluster = ClusterId{7}, .id = ReplicaId{1}, .incarnation = 1, .newest_level = newest},
            std::move(restored))
            .value();
    node_->Campaign();
    requests_ = std::make_unique<MembershipRequests>(*node_);
    Settle();
  }

  ReplicaRequest Ask(MemberChangeType type, uint64_t id,
                     Transition transition = Transition::kAuto) {
    ReplicaRequest request{.kind = ReplicaRequest::Kind::kChangeMembers};
    request.change = {.transition = transition, .changes = {{.type = type, .id = ReplicaId{id}}}};
    request.done = [this](const absl::Status& end) { ends_.push_back(end.code()); };
    return request;
  }

  // Stores and applies what there is. In a joint configuration the other half never answers.
  void Settle() {
    while (node_->HasReady()) {
      const ReadyBatch& ready = node_->Ready();
      for (const Message& message : ready.messages) {
        if (message.type == MessageType::kAppend) session_ = message.context;
      }
      for (const Entry& entry : ready.apply.committed) {
        if (entry.type == EntryType::kConfiguration) node_->ApplyConfigurationChange(entry);
      }
      node_->Advance();
    }
    requests_->Follow();
  }

  // Replica 2 has stored everything so far.
  void Acknowledge() {
    Message reply = From2(MessageType::kAppendReply, node_->term());
    reply.log.index = node_->last_index();
    reply.context = session_;
    ASSERT_TRUE(node_->Step(reply).ok());
    Settle();
  }

  void Depose() {
    Message heartbeat = From2(MessageType::kHeartbeat, Term{99});
    ASSERT_TRUE(node_->Step(heartbeat).ok());
    requests_->Follow();
  }

  static Message From2(MessageType type, Term term) {
    Message message;
    message.type = type;
    message.cluster = ClusterId{7};
    message.from = ReplicaId{2};
    message.to = ReplicaId{1};
    message.term = term;
    return message;
  }

  uint64_t session_ = 0;
  std::unique_ptr<RawNode> node_;
  std::unique_ptr<MembershipRequests> requests_;
  std::vector<absl::StatusCode> ends_;
};

TEST_F(MembershipRequestsTest, ChangeEndsWhenItIsConfirmed) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  EXPECT_THAT(ends_, IsEmpty());
  Settle();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kOk));
  EXPECT_TRUE(node_->configuration().HasMember(ReplicaId{2}));
}

TEST_F(MembershipRequestsTest, ChangeThatIsInForceEndsWhenTheNewVotersHaveConfirmedIt) {
  requests_->Take(Ask(MemberChangeType::kAddVoter, 2));
  Settle();
  EXPECT_TRUE(node_->configuration().HasVoter(ReplicaId{2}));
  EXPECT_THAT(ends_, IsEmpty()) << "after a power cut 2 would not know that it votes";
  Acknowledge();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kOk));
}

TEST_F(MembershipRequestsTest, RemovalOfTheLeaderEndsWhenItIsNotNeededAnyMore) {
  requests_->Take(Ask(MemberChangeType::kAddVoter, 2));
  Settle();
  Acknowledge();
  requests_->Take(Ask(MemberChangeType::kRemove, 1));
  Settle();
  Acknowledge();
  EXPECT_FALSE(node_->configuration().HasMember(ReplicaId{1}));
  EXPECT_EQ(ends_.size(), 1u);
  Acknowledge();
  EXPECT_EQ(node_->role(), Role::kFollower);
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kOk, absl::StatusCode::kOk));
}

// Leaders raise by themselves: whoever asks for a change then need not know of it.
TEST_F(MembershipRequestsTest, ChangeWaitsForTheLevelToBeRaised) {
  Start({.raft = 1, .state_machine = 0});
  node_->Tick();
  ASSERT_TRUE(node_->IsConfirming());
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  EXPECT_THAT(ends_, IsEmpty());
  requests_->Take(Ask(MemberChangeType::kAddLearner, 3));
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable)) << "one may wait";
  Settle();
  EXPECT_FALSE(node_->IsConfirming());
  Settle();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable, absl::StatusCode::kOk));
  EXPECT_TRUE(node_->configuration().HasMember(ReplicaId{2}));
}

// The next leader confirms it, and answers whoever asks again.
TEST_F(MembershipRequestsTest, LeadershipLostBeforeItIsConfirmedEndsIt) {
  requests_->Take(Ask(MemberChangeType::kAddVoter, 2));
  Settle();
  Depose();
  EXPECT_TRUE(node_->configuration().HasVoter(ReplicaId{2}));
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable));
}

TEST_F(MembershipRequestsTest, OneIsUnderWayAtATime) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  requests_->Take(Ask(MemberChangeType::kAddLearner, 3));
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable));
  Settle();
  requests_->Take(Ask(MemberChangeType::kAddLearner, 3));
  Settle();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable, absl::StatusCode::kOk,
                                 absl::StatusCode::kOk));
}

TEST_F(MembershipRequestsTest, ChangeThatCannotBeIsRefusedAtOnce) {
  requests_->Take(Ask(MemberChangeType::kRemove, 1));
  ASSERT_EQ(ends_.size(), 1u) << "nobody would be left";
  EXPECT_NE(ends_[0], absl::StatusCode::kOk);
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  Settle();
  EXPECT_EQ(ends_.back(), absl::StatusCode::kOk) << "nothing was left behind";
}

TEST_F(MembershipRequestsTest, JointChangeEndsWhenTheJointConfigurationWasLeft) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2, Transition::kJointImplicit));
  for (int round = 0; round < 3; ++round) {
    if (node_->configuration().IsJoint()) {
      EXPECT_THAT(ends_, IsEmpty());
    }
    Settle();
  }
  EXPECT_FALSE(node_->configuration().IsJoint());
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kOk));
}

TEST_F(MembershipRequestsTest, ExplicitJointChangeEndsInTheJointConfiguration) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2, Transition::kJointExplicit));
  Settle();
  EXPECT_TRUE(node_->configuration().IsJoint());
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kOk));
}

// L14: whoever waits is told; what became of the change only the next leader knows.
TEST_F(MembershipRequestsTest, LostLeadershipEndsIt) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  Depose();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable));
  requests_->EndAll();
  EXPECT_EQ(ends_.size(), 1u) << "once";
}

TEST_F(MembershipRequestsTest, EndOfTheReplicaEndsIt) {
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  requests_->EndAll();
  requests_->EndAll();
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kUnavailable));
}

TEST_F(MembershipRequestsTest, FollowerRefuses) {
  Depose();
  requests_->Take(Ask(MemberChangeType::kAddLearner, 2));
  EXPECT_THAT(ends_, ElementsAre(absl::StatusCode::kFailedPrecondition));
}

// Replica 1 leads the voters 1 to 3 and the learners 4 and 5. Only 2 and 4 respond. Returns OK if
// the change is proposed.
absl::Status ProposeWithAbsentMembers(const ConfigurationChange& change, uint64_t max_lag) {
  RawNodeConfig config = ConfigOfOne();
  config.max_new_voter_lag = max_lag;
  RestoredLog restored = FirstOf(3);
  restored.snapshot.configuration.learners = {ReplicaId{4}, ReplicaId{5}};
  DrivenNode node(config, std::move(restored));
  node.Lead();
  for (uint32_t tick = 0; tick <= config.election_ticks; ++tick) {
    node->Tick();
    node.Work();
    for (const uint64_t peer : {2, 4}) {
      Message reply = From({.replica = peer}, MessageType::kAppendReply);
      reply.log.index = node->last_index();
      node.Take(std::move(reply));
    }
  }
  const LogIndex before = node->last_index();
  absl::Status end;
  MembershipRequests(*node).Take({.kind = ReplicaRequest::Kind::kChangeMembers,
                                  .change = change,
                                  .done = [&](const absl::Status& status) { end = status; }});
  EXPECT_EQ(node->last_index() > before, end.ok());
  return end;
}

TEST(SafeMembershipChangeTest, VoterLeavesOnlyIfAReachableQuorumRemains) {
  using enum MemberChangeType;
  using enum absl::StatusCode;
  struct Case {
    std::vector<std::pair<MemberChangeType, uint64_t>> changes;
    absl::StatusCode want;
    uint64_t max_lag = 10;
  };
  for (const Case& one :
       std::vector<Case>{{{{kRemove, 2}}, kUnavailable},
                         {{{kRemove, 1}}, kUnavailable},
                         {{{kAddLearner, 2}}, kUnavailable},
                         {{{kRemove, 2}}, kUnavailable, kAnyLag},
                         {{{kAddVoter, 4}, {kRemove, 1}, {kRemove, 2}}, kUnavailable},
                         {{{kRemove, 3}}, kOk},
                         {{{kAddLearner, 3}}, kOk},
                         {{{kRemove, 4}}, kOk},
                         {{{kRemove, 2}, {kRemove, 3}}, kOk},
                         {{{kAddVoter, 4}, {kRemove, 2}}, kOk},
                         {{{kAddVoter, 9}}, kOk, kAnyLag},
                         {{{kAddVoter, 9}, {kRemove, 2}}, kOk, kAnyLag},
                         // The node's errors take precedence.
                         {{{kRemove, 2}, {kRemove, 9}}, kNotFound},
                         {{{kRemove, 2}, {kAddVoter, 1}}, kAlreadyExists},
                         {{{kRemove, 1}, {kRemove, 2}, {kRemove, 3}}, kInvalidArgument},
                         {{{kAddVoter, 9}, {kRemove, 1}, {kRemove, 2}}, kFailedPrecondition},
                         {{{kAddVoter, 5}, {kRemove, 1}, {kRemove, 2}}, kFailedPrecondition}}) {
    ConfigurationChange change;
    for (const auto& [type, id] : one.changes) change.changes.push_back({type, ReplicaId{id}});
    const absl::Status end = ProposeWithAbsentMembers(change, one.max_lag);
    EXPECT_EQ(end.code(), one.want) << ToString(change) << ": " << end;
    EXPECT_EQ(std::string(end.message()).find("would lose quorum") != std::string::npos,
              one.want == kUnavailable);
  }
}

}  // namespace
}  // namespace blixard::raft
