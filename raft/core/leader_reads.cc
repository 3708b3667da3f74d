// Linearizable reads without an entry (thesis 6.4): by a round of heartbeats or by a lease.

#include "raft/core/leader.h"
#include "raft/core/quorum.h"

namespace blixard::raft {

// A new leader may not know yet what was committed before its term (thesis 6.4); its reads wait
// until something of its own is (etcd #7331, #12762).
bool Leader::CanStartReads() const { return reads_.HasUnstarted() && HasCommittedInTerm(); }

// One round serves all that wait for one.
void Leader::StartReads() {
  if (CanStartReads()) SendHeartbeats();
}

void Leader::AnswerReads() {
  if (reads_.reads().empty()) return;
  const LogIndex round = CommittedIndex(state_.configuration, [this](ReplicaId voter) {
    return LogIndex{voter == state_.config.id ? rounds_.last() : FindMember(voter)->acked_round};
  });
  const size_t confirmed = reads_.CountConfirmed(round.value);
  for (size_t i = 0; i < confirmed; ++i) AnswerRead(reads_.reads()[i], /*refused=*/false);
  reads_.DropFront(confirmed);
}

void Leader::AnswerRead(const WaitingRead& read, bool refused) {
  if (read.from == state_.config.id) {
    state_.ready.Answer({.token = read.token, .refused = refused, .index = read.index});
    return;
  }
  Message& reply = Send(MessageType::kReadIndexReply, read.from);
  reply.context = static_cast<uint64_t>(read.token);
  reply.reject = refused;
  if (!refused) reply.log.index = read.index;
}

void Leader::RefuseReads() {
  for (const WaitingRead& read : reads_.reads()) AnswerRead(read, /*refused=*/true);
  reads_.Clear();
}

// A follower that took in a heartbeat votes for nobody else before election_ticks of its ticks have
// passed. Ticks come at any moment of their period, on both sides: hence two more.
std::optional<LogIndex> Leader::LeaseRead() const {
  const LeaseConfig& lease = state_.config.lease;
  if (!lease.enabled || !HasCommittedInTerm() || lease_is_broken_) return std::nullopt;
  const LogIndex confirmed_at = CommittedIndex(state_.configuration, [this](ReplicaId voter) {
    return LogIndex{voter == state_.config.id ? state_.clock : FindMember(voter)->acked_sent_at};
  });
  if (confirmed_at == LogIndex{0} && !IsAlone()) return std::nullopt;
  const uint64_t age = state_.clock - confirmed_at.value;
  if (age + lease.clock_error_ticks + 2 > state_.config.election_ticks) return std::nullopt;
  return state_.log.commit_index();
}

}  // namespace blixard::raft
