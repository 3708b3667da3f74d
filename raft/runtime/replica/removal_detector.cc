#include "raft/runtime/replica/removal_detector.h"

#include <cstdint>

#include "raft/runtime/replica/peer_note.h"

namespace blixard::raft {

void RemovalDetector::Tick() {
  constexpr uint64_t kElectionsPerQuery = 4;
  if (node_.leader() != kNoReplica) {
    leaderless_ticks_ = 0;
    is_removed_ = false;
    return;
  }
  const uint64_t timeout = node_.config().election_ticks;
  if (++leaderless_ticks_ % (kElectionsPerQuery * timeout) != timeout || is_removed_) return;
  for (const ReplicaId member : node_.configuration().Members()) {
    if (member != node_.id())
      SendPeerNote(node_,
                   {.kind = PeerNote::Kind::kMembershipQuery,
                    .peer = member,
                    .values = {static_cast<uint64_t>(node_.id())}},
                   transport_);
  }
}

// The first value of both kinds is the replica in question.
void RemovalDetector::OnNote(const PeerNote& note) {
  if (note.kind == PeerNote::Kind::kMembershipQuery) Answer(note);
  if (note.kind != PeerNote::Kind::kRemoved) return;
  const ReplicaId subject{note.values[0]};
  if (subject != node_.id())
    return SendPeerNote(node_, {.kind = note.kind, .peer = subject, .values = note.values},
                        transport_);
  is_removed_ |= IsCurrent(note);
}

// Whether this replica leads, and the log's last change is applied and confirmed.
bool RemovalDetector::IsMembershipSettled() const {
  const RaftLog& log = node_.log();
  return node_.role() == Role::kLeader && !node_.IsConfirming() &&
         log.TermAt(node_.applied_index()) == node_.term() &&
         log.LastConfiguration({.after = node_.applied_index(), .to = log.last_index()}) ==
             LogIndex{0};
}

void RemovalDetector::Answer(const PeerNote& query) {
  const ReplicaId subject{query.values[0]};
  if (node_.configuration().HasMember(subject) || node_.leader() == kNoReplica) return;
  if (IsMembershipSettled()) {
    SendPeerNote(node_,
                 {.kind = PeerNote::Kind::kRemoved,
                  .peer = query.peer,
                  .values = {query.values[0], node_.term().value, node_.applied_index().value}},
                 transport_);
  } else if (query.peer == subject && node_.leader() != node_.id()) {
    SendPeerNote(node_, {.kind = query.kind, .peer = node_.leader(), .values = query.values},
                 transport_);
  }
}

bool RemovalDetector::IsCurrent(const PeerNote& removal) const {
  const EntryId applied = {.term = Term{removal.values[1]}, .index = LogIndex{removal.values[2]}};
  if (node_.leader() != kNoReplica || !node_.log().IsCoveredBy(applied)) return false;
  // A new member's log may not reach its own addition yet, and a deposed leader's neither.
  return node_.configuration().HasMember(node_.id()) || applied.term >= node_.term();
}

}  // namespace blixard::raft
