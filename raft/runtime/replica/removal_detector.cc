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
      SendPeerNote(node_, {.kind = PeerNote::Kind::kMembershipQuery, .peer = member}, transport_);
  }
}

void RemovalDetector::OnNote(const PeerNote& note) {
  if (note.kind == PeerNote::Kind::kMembershipQuery) Answer(note.peer);
  if (note.kind != PeerNote::Kind::kRemoved) return;
  const ReplicaId leader{note.values[2]};
  if (IsCurrent(note)) {
    is_removed_ = true;
  } else if (leader != note.peer && leader != node_.id()) {
    SendPeerNote(node_, {.kind = PeerNote::Kind::kMembershipQuery, .peer = leader}, transport_);
  }
}

// Whether the log's last change is applied and confirmed. Followers answer too, because the asker
// may not know the leader.
bool RemovalDetector::IsMembershipSettled() const {
  const RaftLog& log = node_.log();
  if (node_.leader() == kNoReplica || node_.IsConfirming()) return false;
  if (log.TermAt(node_.applied_index()) != node_.term()) return false;
  for (LogIndex index = log.last_index(); index >= log.first_index(); index = index - 1) {
    const Entry& entry = log.At(index);
    if (entry.type == EntryType::kConfiguration) return false;
    const bool confirms = entry.type == EntryType::kEmpty && entry.term == log.TermAt(index - 1);
    if (confirms && index <= node_.applied_index()) break;
  }
  return true;
}

void RemovalDetector::Answer(ReplicaId asker) {
  if (node_.configuration().HasMember(asker) || !IsMembershipSettled()) return;
  SendPeerNote(node_,
               {.kind = PeerNote::Kind::kRemoved,
                .peer = asker,
                .values = {node_.term().value, node_.applied_index().value,
                           static_cast<uint64_t>(node_.leader())}},
               transport_);
}

bool RemovalDetector::IsCurrent(const PeerNote& removal) const {
  const auto [term, applied, leader] = removal.values;
  if (node_.leader() != kNoReplica ||
      !node_.log().IsCoveredBy({.term = Term{term}, .index = LogIndex{applied}}))
    return false;
  // A new member's log may not reach its own addition yet, and a lagging voter's neither.
  return node_.configuration().HasMember(node_.id()) ||
         (removal.peer == ReplicaId{leader} && Term{term} >= node_.term());
}

}  // namespace blixard::raft
