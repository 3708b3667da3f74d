#include "raft/runtime/replica/origin_check.h"

#include <glog/logging.h>

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/founding.h"
#include "raft/core/message_check.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica/rival_marker.h"

namespace blixard::raft {
namespace {

// FoundGroup leaves a snapshot whose only member has no address, and neither an entry nor a vote
// after it.
bool IsFreshlyRestored(const RawNode& node) {
  return node.last_index() > LogIndex{0} && node.last_index() == node.snapshot().last.index &&
         node.configuration().Members() == std::vector{node.id()} &&
         node.configuration().addresses.empty() && node.GetStatus().vote == kNoReplica;
}

}  // namespace

OriginCheck::OriginCheck(const RawNode& node, Transport& transport)
    : node_(node), transport_(transport) {
  for (const ReplicaId peer : transport.ListConfiguredPeers()) origins_[peer] = kNoIdentity;
  if (!origins_.empty() && IsFreshlyRestored(node)) restored_term_ = node.term();
}

// The first answers can be lost, because a peer has no link to a replica that it does not know yet.
void OriginCheck::Tick() {
  if (!is_restored() && !(has_heard_stranger_ && is_empty())) return;
  if (asked_ticks_++ % node_.config().heartbeat_ticks != 0) return;
  for (const auto& [peer, origin] : origins_) {
    transport_.Send(MakePeerNote(node_.config(), kNoIdentity,
                                 {.kind = PeerNote::Kind::kFitnessQuery, .peer = peer}));
  }
  transport_.Flush();
}

bool OriginCheck::AdmitsWhileRestored(const Message& message) {
  if (CheckIdentity(node_.origin(), message).ok())
    return !IsPeerNote(message) || message.from > node_.id();
  if (!origins_.contains(message.from)) return false;
  failure_.Update(RivalError(message.from));
  return false;
}

bool OriginCheck::AdmitsWhileEmpty(const Message& message) {
  if (const auto peer = origins_.find(message.from); peer != origins_.end()) {
    // Another message may come from a replica of another group that has this peer's ID.
    if (IsPeerNote(message) && ReadPeerNote(message).kind == PeerNote::Kind::kFitness)
      peer->second = OriginOf(message);
    return true;
  }
  if (message.from == node_.leader() || node_.configuration().HasMember(message.from)) return true;
  if (IsPeerNote(message)) return true;  // a note cannot claim the replica
  has_heard_stranger_ = true;
  bool is_contradicted = false;
  for (const auto& [peer, origin] : origins_) {
    if (origin == kNoIdentity) continue;
    if (origin == OriginOf(message)) return true;
    is_contradicted = true;
  }
  if (is_waiting()) return false;
  LOG_IF(WARNING, is_contradicted && !std::exchange(has_logged_stranger_, true))
      << "replica " << node_.id() << " of cluster " << node_.config().cluster << " ignores replica "
      << message.from << ", which belongs to another group than the configured peers";
  return !is_contradicted;
}

}  // namespace blixard::raft
