// Proposals at a follower, under a network that the test controls. The mutants P1 to P3 name these
// tests. Every request adds 1 to a counter, and its outcome is the new count.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica/proposal_forwarder.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

class ForwardingTest : public ::testing::Test {
 protected:
  using Kind = PeerNote::Kind;
  using Proposed = SteppedGroup::Proposed;
  static constexpr int kElectionTicks = 10;
  static constexpr int kPatienceTicks = ProposalForwarder::kPatienceElections * kElectionTicks;

  // The count is 1 afterwards.
  void SetUp() override {
    group_.config.forwards_proposals = true;
    group_.Found();
  }

  // Copies the notes of this kind into `notes_`, and loses them if told to.
  void Watch(Kind kind, bool loses) {
    group_.loses = [=, this](const Message& message) {
      if (!IsPeerNote(message) || ReadPeerNote(message).kind != kind) return false;
      notes_.push_back(message);
      return loses;
    };
  }
  void Hold(Kind kind) { Watch(kind, /*loses=*/true); }
  void Copy(Kind kind) { Watch(kind, /*loses=*/false); }
  void DeliverNotes() {
    group_.loses = nullptr;
    for (const Message& note : notes_) group_.Inject(note);
    group_.Tick();
  }

  void Restart(uint64_t id) {
    group_.Kill(id);
    group_.Start(id);
    group_.Tick(2);
  }

  uint64_t Count() {
    EXPECT_TRUE(group_.CatchesUp(2));
    return group_.machine(2).database.count();
  }

  SteppedGroup group_;
  std::vector<Message> notes_;
};

TEST_F(ForwardingTest, FollowerAndLearnerReturnTheLeadersOutcome) {
  group_.Start(4);
  group_.Change({.type = MemberChangeType::kAddLearner, .id = ReplicaId{4}});
  ASSERT_TRUE(group_.CatchesUp(4));
  for (const uint64_t id : {2, 3, 4}) {
    const Proposed& proposed = group_.Propose(id);
    EXPECT_EQ(proposed.end, ProposalEnd::kCommitted);
    EXPECT_EQ(proposed.outcome, absl::StrCat(id));
    EXPECT_EQ(proposed.reason, absl::OkStatus());
  }
}

TEST_F(ForwardingTest, IdleFollowerSendsNoNote) {
  Copy(Kind::kSequenceQuery);
  group_.Tick(50);
  EXPECT_THAT(notes_, ::testing::IsEmpty());
}

TEST_F(ForwardingTest, RepeatedNoteIsExecutedOnce) {
  Copy(Kind::kProposal);
  group_.Propose(2);
  DeliverNotes();
  EXPECT_EQ(Count(), 2U);
}

TEST_F(ForwardingTest, RepeatedNoteIsNotExecutedInALaterTermOfTheSameLeader) {
  Copy(Kind::kProposal);
  group_.Propose(2);
  group_.loses = nullptr;
  group_.Lead(3);
  group_.Lead(1);
  Hold(Kind::kSequence);  // the leader knows of the follower again, but has taken nothing from it
  group_.Propose(2);
  DeliverNotes();
  EXPECT_EQ(Count(), 3U);
}

TEST_F(ForwardingTest, RepeatedNoteIsNotExecutedAfterARestartOfEitherSide) {
  Copy(Kind::kProposal);
  group_.Propose(2);
  Restart(2);
  EXPECT_EQ(group_.Propose(2).outcome, "3") << "it goes on after the leader's last number";
  DeliverNotes();
  Restart(1);
  group_.Lead(1);
  DeliverNotes();
  EXPECT_EQ(Count(), 3U);
}

// The numbers go on across terms, so the earlier process can be any distance ahead.
TEST_F(ForwardingTest, LateNoteOfAnEarlierProcessCostsOnlyOneProposal) {
  for (int i = 0; i < 10; ++i) group_.Propose(2);
  group_.Lead(3);
  Hold(Kind::kProposal);
  group_.Propose(2);
  group_.loses = nullptr;
  Restart(2);
  ASSERT_EQ(group_.Propose(2).outcome, "12");
  DeliverNotes();
  const Proposed& overtaken = group_.Propose(2);
  EXPECT_EQ(group_.Propose(2).outcome, "14");
  group_.Tick(kPatienceTicks);
  EXPECT_EQ(overtaken.end, ProposalEnd::kUnknown);
}

TEST_F(ForwardingTest, CopyOfATakenProposalIsNotRefused) {
  group_.machine(1).holds_forwarded = true;
  Copy(Kind::kProposal);
  const Proposed& proposed = group_.Propose(2);
  DeliverNotes();
  group_.machine(1).holds_forwarded = false;
  group_.Tick();
  EXPECT_EQ(proposed.end, ProposalEnd::kCommitted);
}

TEST_F(ForwardingTest, RefusalCarriesTheLeadersStatusAndIsFinal) {
  group_.machine(1).refusal = absl::ResourceExhaustedError("the proposal queue is full");
  Copy(Kind::kProposal);
  const Proposed& proposed = group_.Propose(2);
  EXPECT_EQ(proposed.end, ProposalEnd::kRefused);
  EXPECT_EQ(proposed.reason,
            absl::ResourceExhaustedError(
                "replica 1 has refused the forwarded proposal: the proposal queue is full"));
  group_.machine(1).refusal = absl::OkStatus();
  DeliverNotes();
  EXPECT_EQ(Count(), 1U);
}

TEST_F(ForwardingTest, SilenceEndsAsUnknownInTime) {
  Hold(Kind::kProposal);
  const Proposed& proposed = group_.Propose(2);
  group_.Tick(kPatienceTicks - 1);
  EXPECT_FALSE(proposed.end.has_value());
  group_.Tick();
  EXPECT_EQ(proposed.end, ProposalEnd::kUnknown);
  EXPECT_TRUE(absl::IsUnknown(proposed.reason));
  DeliverNotes();
  EXPECT_EQ(Count(), 2U) << "so a refusal would have been wrong";
}

TEST_F(ForwardingTest, ProposalsWaitAsLongAsTheLeaderHoldsThem) {
  group_.machine(1).holds_forwarded = true;
  std::vector<const Proposed*> sent;
  while (sent.size() < ProposalForwarder::kMaxSent) sent.push_back(&group_.Propose(2));
  const Proposed& unsent = group_.Propose(2);
  group_.Tick(5 * kPatienceTicks);
  EXPECT_EQ(unsent.end, ProposalEnd::kRefused) << "no slot has become free";
  group_.machine(1).holds_forwarded = false;
  group_.Tick();
  for (const Proposed* const proposed : sent) ASSERT_EQ(proposed->end, ProposalEnd::kCommitted);
  EXPECT_EQ(Count(), 1 + sent.size());
}

TEST_F(ForwardingTest, LostNotesEndAsUnknownWhileTheLeaderHoldsOthers) {
  Hold(Kind::kProposalEnd);
  const Proposed& without_outcome = group_.Propose(2);
  group_.machine(1).holds_forwarded = true;
  const Proposed& held = group_.Propose(2);
  Hold(Kind::kProposal);
  const Proposed& lost = group_.Propose(2);
  group_.Tick(2 * kPatienceTicks);
  EXPECT_EQ(without_outcome.end, ProposalEnd::kUnknown);
  EXPECT_EQ(lost.end, ProposalEnd::kUnknown);
  EXPECT_FALSE(held.end.has_value());
}

TEST_F(ForwardingTest, LostRefusalEndsAsUnknown) {
  group_.machine(1).refusal = absl::ResourceExhaustedError("the proposal queue is full");
  Hold(Kind::kProposalEnd);
  const Proposed& proposed = group_.Propose(2);
  group_.Tick(kPatienceTicks);
  EXPECT_EQ(proposed.end, ProposalEnd::kUnknown);
}

TEST_F(ForwardingTest, NewLeaderDoesNotRenewTheProposalsOfTheLastOne) {
  Hold(Kind::kProposal);
  const Proposed& lost = group_.Propose(2);
  group_.loses = nullptr;
  group_.Lead(3);
  group_.machine(3).holds_forwarded = true;
  group_.Propose(2);
  group_.Tick(kElectionTicks);
  EXPECT_EQ(lost.end, ProposalEnd::kUnknown);
}

TEST_F(ForwardingTest, ProposalsWaitForRoomOnTheLinkAndThenGetTheirWholeDeadline) {
  Hold(Kind::kProposal);
  group_.machine(2).backlog = ForwardBacklog::kFull;
  const Proposed& first = group_.Propose(2);
  const Proposed& second = group_.Propose(2);
  group_.Tick(kPatienceTicks - 3);
  EXPECT_THAT(notes_, ::testing::IsEmpty());
  group_.machine(2).backlog = ForwardBacklog::kLong;
  group_.Tick();
  EXPECT_EQ(notes_.size(), 1U) << "each group may have one in flight";
  group_.machine(2).backlog = ForwardBacklog::kShort;
  group_.Tick(kPatienceTicks / 2);
  DeliverNotes();
  EXPECT_EQ(first.outcome, "2");
  EXPECT_EQ(second.outcome, "3");
}

TEST_F(ForwardingTest, RemovedMembersProposalIsRefused) {
  group_.Propose(3);
  Hold(Kind::kProposal);
  const Proposed& proposed = group_.Propose(3);
  group_.Change({.type = MemberChangeType::kRemove, .id = ReplicaId{3}});
  DeliverNotes();
  EXPECT_EQ(proposed.end, ProposalEnd::kRefused);
  EXPECT_THAT(proposed.reason.message(), ::testing::HasSubstr("not a member"));
  EXPECT_EQ(Count(), 2U);
}

TEST_F(ForwardingTest, LostLeaderEndsItSooner) {
  Hold(Kind::kProposalEnd);
  const Proposed& proposed = group_.Propose(2);
  group_.Kill(1);
  group_.Tick(4 * kElectionTicks);
  EXPECT_EQ(proposed.end, ProposalEnd::kUnknown);
}

TEST_F(ForwardingTest, OutcomeOfAnEarlierProcessReachesNoCaller) {
  Hold(Kind::kProposalEnd);
  const Proposed& first = group_.Propose(2);
  group_.Propose(2);  // with tokens that only count on, this one's would be used again
  Restart(2);
  EXPECT_EQ(first.end, ProposalEnd::kUnknown);
  const Proposed& later = group_.Propose(2);
  DeliverNotes();
  EXPECT_EQ(later.outcome, "4");
}

TEST_F(ForwardingTest, OutcomesThatOvertakeEachOtherReachTheirOwnCallers) {
  Hold(Kind::kProposalEnd);
  const Proposed& first = group_.Propose(2);
  const Proposed& second = group_.Propose(2);
  std::swap(notes_.at(0), notes_.at(1));
  DeliverNotes();
  EXPECT_EQ(first.outcome, "2");
  EXPECT_EQ(second.outcome, "3");
}

TEST_F(ForwardingTest, DeposedLeaderRefusesAndForwardsNothing) {
  group_.machine(1).holds_forwarded = true;
  const Proposed& queued = group_.Propose(2);
  Hold(Kind::kProposal);
  const Proposed& late = group_.Propose(2);
  group_.Lead(3);
  group_.machine(1).holds_forwarded = false;
  DeliverNotes();
  for (const Proposed* const proposed : {&queued, &late}) {
    EXPECT_EQ(proposed->end, ProposalEnd::kRefused);
    EXPECT_TRUE(absl::IsFailedPrecondition(proposed->reason));
  }
  EXPECT_EQ(Count(), 1U);
}

TEST_F(ForwardingTest, LeaderWithoutTheOptionRefusesAtOnce) {
  group_.config.forwards_proposals = false;
  Restart(3);
  group_.Lead(3);
  const Proposed& proposed = group_.Propose(2);
  EXPECT_EQ(proposed.end, ProposalEnd::kRefused);
  EXPECT_TRUE(absl::IsFailedPrecondition(proposed.reason));
  EXPECT_EQ(group_.Propose(3).end, ProposalEnd::kCommitted);
}

TEST_F(ForwardingTest, LeaderThatDoesNotKnowTheQueryIsSentNoProposal) {
  Hold(Kind::kSequenceQuery);
  const Proposed& first = group_.Propose(2);
  group_.Tick(kElectionTicks);
  EXPECT_TRUE(absl::IsFailedPrecondition(first.reason));
  const size_t queries = notes_.size();
  for (int i = 0; i < 5; ++i) EXPECT_EQ(group_.Propose(2).end, ProposalEnd::kRefused);
  group_.Tick(100);
  EXPECT_EQ(notes_.size(), queries);
  group_.loses = nullptr;  // the queries were only lost
  group_.Propose(2);
  EXPECT_EQ(group_.Propose(2).outcome, "2");
}

TEST_F(ForwardingTest, OpenProposalsAreLimitedInNumber) {
  group_.config.max_queued_proposals = 10;
  Restart(2);
  Hold(Kind::kProposal);
  std::vector<const Proposed*> all;
  while (all.size() < ProposalForwarder::kMaxSent + 10) all.push_back(&group_.Propose(2));
  EXPECT_EQ(notes_.size(), ProposalForwarder::kMaxSent);
  EXPECT_TRUE(absl::IsResourceExhausted(group_.Propose(2).reason));
  DeliverNotes();
  for (const Proposed* const proposed : all) ASSERT_EQ(proposed->end, ProposalEnd::kCommitted);
}

TEST_F(ForwardingTest, OpenProposalsAreLimitedInBytesAndNoneWaitsForEver) {
  const std::string large(ProposalForwarder::kMaxSentBytes / 4, 'x');
  Hold(Kind::kProposal);
  for (int i = 0; i < 4; ++i) group_.Propose(2, large);
  const Proposed& unsent = group_.Propose(2);
  EXPECT_EQ(notes_.size(), 4U);
  group_.Tick(kPatienceTicks);
  EXPECT_EQ(unsent.end, ProposalEnd::kRefused);
  EXPECT_EQ(notes_.size(), 4U);
}

}  // namespace
}  // namespace blixard::raft
