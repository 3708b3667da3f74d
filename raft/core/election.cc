// Terms, roles and votes (paper 5.2, 5.4.1; thesis 4.2.3, 6.2, 9.6).
#include <glog/logging.h>

#include <algorithm>
#include <vector>

#include "raft/core/raw_node.h"

namespace blixard::raft {

// A replica whose committed membership is not the one it knows must not campaign in the old one: a
// second change might have made majorities that do not meet (etcd-io/raft #234).
bool RawNode::HasUnappliedChange() const {
  return state_.log.LastConfiguration({.after = state_.applied, .to = state_.log.commit_index()}) >
         state_.configuration_index;
}

bool RawNode::MustYield() const {
  if (!stalled_) return false;
  if (!state_.configuration.HasVoter(id()))
    return true;  // a joining replica has no voters to count
  return !IsQuorum(state_.configuration, [this](ReplicaId voter) { return voter == id(); });
}

void RawNode::SetStalled(bool stalled) {
  stalled_ = stalled;
  if (role_ == Role::kFollower || !MustYield()) return;
  if (leadership_.has_value()) leadership_->HandOver();
  BecomeFollower(state_.term, kNoReplica);
}

bool RawNode::MayCampaign() const {
  if (MustYield()) return false;
  if (!state_.IsVoter() || lost_data_) return false;
  if (state_.config.lease.enabled && IgnoresCandidates()) return false;
  return !HasUnappliedChange();
}

void RawNode::Campaign() {
  if (role_ != Role::kLeader && MayCampaign()) StartElection();
}

bool RawNode::AwaitsFounders() const {
  return awaits_all_founders_ && last_index() == LogIndex{0} && state_.IsVoter();
}

absl::Span<const ReplicaId> RawNode::awaited_founders() const {
  if (leader_ != kNoReplica || !AwaitsFounders()) return {};
  return awaited_founders_;
}

void RawNode::StartElection() {
  ++campaigns_;
  awaited_founders_.clear();
  for (const auto& [voter, ballot] : ballots_) {
    if (AwaitsFounders() && voter != id() && ballot != Ballot::kGranted)
      awaited_founders_.push_back(voter);
  }
  if (state_.config.pre_vote || AwaitsFounders()) {
    BecomePreCandidate();
  } else {
    BecomeCandidate(Campaigning::kByTimeout);
  }
}

void RawNode::BecomeFollower(Term term, ReplicaId leader) {
  CHECK_GE(term, state_.term);
  const bool was_follower = role_ == Role::kFollower;
  if (leadership_.has_value()) {
    leadership_->RefuseReads();
    leadership_.reset();
  }
  if (leader != leader_ || term > state_.term) {
    RefuseForwardedReads(state_.ticks);
    asked_to_campaign_until_ = 0;
  }
  if (term > state_.term) {
    state_.term = term;
    in_term_ = {};
  }
  role_ = Role::kFollower;
  leader_ = leader;
  // A mere higher term is no reason to wait longer: only a leader, or a granted vote, is
  // (paper 5.2).
  if (!was_follower || leader != kNoReplica) ResetElectionTimer();
}

void RawNode::StepDownIfDue() {
  if (leadership_->must_step_down()) BecomeFollower(state_.term, kNoReplica);
}

void RawNode::BecomePreCandidate() {
  CHECK(role_ != Role::kLeader);
  BecomeFollower(state_.term, kNoReplica);
  role_ = Role::kPreCandidate;
  ResetElectionTimer();
  ResetBallots();
  AskForVotes(MessageType::kPreVote, state_.term + 1, Campaigning::kByTimeout);
  // This ballot promises nothing, so nothing has to be stored first.
  CountBallot(state_.config.id, Ballot::kGranted);
}

// Its own ballot counts once it is stored (OnAppendCompleted).
void RawNode::BecomeCandidate(Campaigning how) {
  CHECK(role_ != Role::kLeader);
  BecomeFollower(state_.term + 1, kNoReplica);
  in_term_.vote = state_.config.id;
  role_ = Role::kCandidate;
  ResetElectionTimer();
  ResetBallots();
  AskForVotes(MessageType::kVote, state_.term, how);
}

void RawNode::BecomeLeader() {
  CHECK(role_ == Role::kCandidate);
  CHECK(in_term_.leader == kNoReplica)
      << "term " << state_.term << " has the leader " << in_term_.leader;
  role_ = Role::kLeader;
  leader_ = in_term_.leader = state_.config.id;
  election_elapsed_ticks_ = 0;
  leadership_.emplace(state_);
}

void RawNode::ResetElectionTimer() {
  election_elapsed_ticks_ = 0;
  const uint32_t handicap =
      (kHighestPriority - state_.config.priority) * (state_.config.election_ticks / 2);
  election_timeout_ticks_ = state_.config.election_ticks + handicap +
                            static_cast<uint32_t>(random_.Below(state_.config.election_ticks));
}

void RawNode::ResetBallots() {
  ballots_.clear();
  for (const std::vector<ReplicaId>* half :
       {&state_.configuration.voters, &state_.configuration.outgoing}) {
    for (ReplicaId voter : *half) {
      if (FindBallot(voter) == nullptr) ballots_.push_back({.voter = voter});
    }
  }
  std::sort(ballots_.begin(), ballots_.end(),
            [](const VoterBallot& a, const VoterBallot& b) { return a.voter < b.voter; });
}

// A pre-vote asks for nothing that lasts and may leave at once; a vote request tells of this
// replica's own vote and log, which must be stored first.
void RawNode::AskForVotes(MessageType type, Term term, Campaigning how) {
  const EntryId committed = CommittedId();
  for (const auto& [voter, ballot] : ballots_) {
    if (voter == state_.config.id) continue;
    Message& request =
        type == MessageType::kPreVote ? SendNow(type, voter) : SendAfterPersist(type, voter);
    request.term = term;
    request.log = state_.log.last_id();
    request.force = how == Campaigning::kByTransfer;
    request.commit = committed.index;
    request.context = committed.term.value;
  }
}

RawNode::VoterBallot* RawNode::FindBallot(ReplicaId voter) {
  const auto found = std::find_if(ballots_.begin(), ballots_.end(),
                                  [voter](const VoterBallot& row) { return row.voter == voter; });
  return found == ballots_.end() ? nullptr : &*found;
}

void RawNode::CountBallot(ReplicaId from, Ballot ballot) {
  CHECK(role_ == Role::kPreCandidate || role_ == Role::kCandidate) << RoleName(role_);
  VoterBallot* const cast = FindBallot(from);
  if (cast == nullptr) return;
  if (cast->ballot == Ballot::kMissing) cast->ballot = ballot;
  const VoteResult result = VoteResultOf(state_.configuration, [this](ReplicaId voter) {
    const VoterBallot* const row = FindBallot(voter);  // none: a voter since this campaign began
    return row == nullptr ? Ballot::kMissing : row->ballot;
  });
  switch (result) {
    case VoteResult::kPending:
      return;
    case VoteResult::kLost:
      return BecomeFollower(state_.term, kNoReplica);
    case VoteResult::kWon:
      if (role_ == Role::kCandidate) return BecomeLeader();
      // Only the pre-vote needs every voter, because two rivals would block a unanimous vote.
      const auto grants = [](const VoterBallot& row) { return row.ballot == Ballot::kGranted; };
      if (AwaitsFounders() && !std::ranges::all_of(ballots_, grants)) return;
      return BecomeCandidate(Campaigning::kByTimeout);
  }
}

// A confirmed heartbeat counts for a lease of the leader that sent it, in whatever term this
// replica or a candidate is since then. Only whom that leader asked to campaign may be voted for.
bool RawNode::HasPromised() const { return state_.ticks < promised_until_; }

// While a leader is alive its followers keep it (thesis 4.2.3): a replica that was cut off, or was
// removed, cannot depose it. Needs check-quorum: without it a leader that reaches nobody would
// stay.
bool RawNode::IgnoresCandidates() const {
  if (HasPromised()) return true;
  return state_.config.check_quorum && leader_ != kNoReplica &&
         election_elapsed_ticks_ < state_.config.election_ticks;
}

// Whoever asks, member or not: the candidate may have applied changes of membership that this
// replica has not (thesis 4.1). But a replica without a configuration may be one that forgot its
// votes.
bool RawNode::GrantsVote(const Message& request) const {
  if (lost_data_ || state_.configuration.IsEmpty()) return false;
  if (HasPromised() && !request.force) return false;
  const bool vote_is_free = in_term_.vote == kNoReplica && in_term_.leader == kNoReplica;
  const bool is_new_pre_vote = request.type == MessageType::kPreVote && request.term > state_.term;
  if (in_term_.vote != request.from && !vote_is_free && !is_new_pre_vote) return false;
  return state_.log.IsCoveredBy(request.log);
}

void RawNode::HandleVoteRequest(const Message& request) {
  LearnCommit({.term = Term{request.context}, .index = request.commit});
  const bool granted = GrantsVote(request);
  if (state_.config.priority == 0 && role_ != Role::kLeader && !state_.log.IsCoveredBy(request.log))
    blocks_election_ = true;
  if (request.type == MessageType::kPreVote) {
    Message& reply = SendAfterPersist(MessageType::kPreVoteReply, request.from);
    reply.reject = !granted;
    // A grant repeats the term it is for. A refusal tells of a higher term if there is one here;
    // else it repeats the asker's present term, so that it is not dropped there as out of date.
    reply.term = granted ? request.term : std::max(state_.term, request.term - 1);
    reply.log = CommittedId();
    return;
  }
  if (granted) {
    in_term_.vote = request.from;
    ResetElectionTimer();
  }
  Message& reply = SendAfterPersist(MessageType::kVoteReply, request.from);
  reply.reject = !granted;
  reply.log = CommittedId();
}

EntryId RawNode::CommittedId() const {
  return {.term = state_.log.TermAt(state_.log.commit_index()), .index = state_.log.commit_index()};
}

// Who is asked for a vote, and who asks, may hold an entry without knowing that it is committed,
// and have the longest log: so it refuses all others. If that entry makes it a voter, or ends its
// need for the vote of one that is no voter any more, nobody else could tell it: the group would be
// without a leader for ever. That an entry is committed stays true, whoever says it and in whatever
// term. It may lead by now: replies are late.
void RawNode::LearnCommit(const EntryId& committed) {
  if (state_.IsFounding()) return;  // the commit may have been made under another mark
  if (!state_.log.Holds(committed) || committed.index <= state_.log.commit_index()) return;
  if (leadership_.has_value()) return leadership_->CommitTo(committed.index);
  state_.log.CommitTo(committed.index);
  const bool campaigns = role_ == Role::kPreCandidate || role_ == Role::kCandidate;
  if (campaigns && HasUnappliedChange()) BecomeFollower(state_.term, kNoReplica);
}

void RawNode::HandleVoteReply(const Message& reply) {
  LearnCommit(reply.log);
  const bool is_pre_vote = reply.type == MessageType::kPreVoteReply;
  if (role_ != (is_pre_vote ? Role::kPreCandidate : Role::kCandidate)) return;
  // A granted pre-vote of an earlier round was for another term.
  if (is_pre_vote && !reply.reject && reply.term != state_.term + 1) return;
  CountBallot(reply.from, reply.reject ? Ballot::kRefused : Ballot::kGranted);
}

}  // namespace blixard::raft
