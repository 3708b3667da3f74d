// What a replica does on a leader's word (paper 5.3).
#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "raft/core/raw_node.h"

namespace blixard::raft {

void RawNode::TickFollower() {
  const uint32_t timeout = state_.config.election_ticks;
  if (state_.ticks > timeout) RefuseForwardedReads(state_.ticks - timeout);
  if (++election_elapsed_ticks_ < election_timeout_ticks_ || HasPromised()) return;
  if ((state_.config.priority > 0 || blocks_election_) && MayCampaign()) return StartElection();
  // It cannot take over, but nor does it take the silent leader for one any more.
  BecomeFollower(state_.term, kNoReplica);
  ResetElectionTimer();
}

// Also refreshes the election timer, whatever becomes of the message: a follower whose log does not
// fit yet is in contact all the same and must not campaign.
void RawNode::FollowLeaderOfTerm(ReplicaId leader) {
  CHECK(in_term_.leader == kNoReplica || in_term_.leader == leader)
      << "term " << state_.term << " has two leaders: " << in_term_.leader << " and " << leader;
  in_term_.leader = leader;
  blocks_election_ = false;
  BecomeFollower(state_.term, leader);
}

void RawNode::HandleAppend(Message& append) {
  if (state_.configuration.IsEmpty()) {
    in_term_.session = std::max(in_term_.session, append.context);
    return RejectAppend(append);
  }
  HearOfLoss(append);
  if (append.log.index < state_.log.base().index) {
    // It begins below what was compacted here; all of that was committed, so it is the leader's.
    in_term_.verified = std::max(in_term_.verified, state_.log.commit_index());
    return AcceptAppend(append, state_.log.commit_index());
  }
  if (!state_.log.Holds(append.log)) return RejectAppend(append);
  const LogIndex last = append.log.index + append.entries.size();
  if (IsFull() && last > state_.log.last_index()) return;
  StoreEntries(append.entries);
  in_term_.verified = std::max(in_term_.verified, last);
  // Behind `verified` may stand entries of an earlier leader that were never committed.
  state_.log.CommitTo(std::min(append.commit, in_term_.verified));
  AcceptAppend(append, std::max(last, state_.log.commit_index()));
  CampaignIfAsked();
}

// What is committed is applied without another word of the leader, so this ends by itself. What is
// not committed may need just the next append, and is bounded by what a leader may have
// uncommitted.
bool RawNode::IsFull() const {
  return state_.log.handed_out_index() < state_.log.commit_index() &&
         state_.log.waiting_bytes() >= state_.config.max_waiting_bytes;
}

// The leader's word that this replica lost data. What is of an earlier session may be meant for who
// had this id before it was removed and added again. When that has happened to this one it is as
// good as new: the majority that removed it is one without what it lost.
void RawNode::HearOfLoss(const Message& message) {
  if (message.context < in_term_.session) return;
  const bool was_added_anew =
      in_term_.session > 0 && MembershipOf(message.context) > MembershipOf(in_term_.session);
  in_term_.session = message.context;
  lost_data_ = (lost_data_ && !was_added_anew) || message.lost_data;
}

void RawNode::AcceptAppend(const Message& append, LogIndex match) {
  Message& reply = SendAfterPersist(MessageType::kAppendReply, append.from);
  reply.log.index = match;
  reply.set_offered_level(state_.WantedLevel());
  reply.context = append.context;
  reply.lost_data = lost_data_;
}

void RawNode::RejectAppend(const Message& append) {
  if (!state_.configuration.IsEmpty()) {
    CHECK_GT(append.log.index, state_.log.commit_index())
        << "leader " << append.from << " of term " << state_.term
        << " has another entry at a committed index";
  }
  const LogIndex hint = std::max(state_.log.FindHint(append.log), state_.log.base().index);
  Message& reply = SendAfterPersist(MessageType::kAppendReply, append.from);
  reply.reject = true;
  reply.wants_snapshot = state_.configuration.IsEmpty();
  reply.rejected_index = append.log.index;
  reply.log = {.term = state_.log.TermAt(hint), .index = hint};
  reply.set_offered_level(state_.WantedLevel());
  reply.context = append.context;
  // Who has no configuration says enough by that, and may have been told for somebody else.
  reply.lost_data = lost_data_ && !state_.configuration.IsEmpty();
}

// Only a real conflict truncates: an append that was overtaken by a longer one must not take away
// what that brought, for it may have been acknowledged.
void RawNode::StoreEntries(std::vector<Entry>& entries) {
  const size_t held = state_.log.CountHeld(entries);
  if (held == entries.size()) return;
  const LogIndex first_missing = entries[held].index;
  if (first_missing <= state_.log.last_index()) {
    CHECK_GT(first_missing, in_term_.verified)
        << "leader of term " << state_.term << " changed its own log";
    state_.log.TruncateFrom(first_missing);
    state_.ready.TruncateFrom(first_missing);
  }
  for (size_t i = held; i < entries.size(); ++i) state_.log.Append(std::move(entries[i]));
}

// In its present life this replica has seen its log equal the leader's up to `commit`, or knows
// that it was committed.
bool RawNode::VouchesFor(LogIndex commit) const {
  return commit <= std::max(in_term_.verified, state_.log.commit_index());
}

// The leader caps `commit` at what was acknowledged in its term. That may have been before a
// restart of this replica, which since then may have lost its disk: so it looks at its own log
// first, and asks for an append if it cannot tell.
void RawNode::HandleHeartbeat(const Message& heartbeat) {
  if (state_.configuration.IsEmpty()) lost_data_ = heartbeat.lost_data;
  Message& reply = SendNow(MessageType::kHeartbeatReply, heartbeat.from);
  reply.reject = !VouchesFor(heartbeat.commit);
  reply.urgent = heartbeat.urgent;
  if (in_term_.verified > LogIndex{0}) reply.set_founding_mark(kNoIdentity);  // see SendHeartbeats
  reply.wants_snapshot = state_.configuration.IsEmpty();
  // Who may have forgotten a vote cannot say who leads.
  const bool may_confirm = !lost_data_ && !state_.configuration.IsEmpty();
  reply.context = may_confirm ? heartbeat.context : 0;
  if (may_confirm && state_.config.lease.enabled) promised_until_ = state_.ActiveUntil();
  state_.log.CommitTo(std::min(heartbeat.commit, in_term_.verified));
}

}  // namespace blixard::raft
