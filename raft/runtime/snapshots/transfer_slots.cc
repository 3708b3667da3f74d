#include "raft/runtime/snapshots/transfer_slots.h"

#include <utility>

namespace blixard::raft {

TransferSlots::Ticket::Ticket(TransferSlots& slots, ReplicaId peer,
                              std::function<void()> on_granted)
    : slots_(slots), peer_(peer), on_granted_(std::move(on_granted)) {
  const std::lock_guard lock(slots_.mutex_);
  slots_.peers_[peer_].waiting.push_back(this);
  slots_.GrantNext();
}

TransferSlots::Ticket::~Ticket() {
  const std::lock_guard lock(slots_.mutex_);
  Peer& peer = slots_.peers_[peer_];
  if (is_granted_) {
    --peer.held;
    --slots_.held_;
  } else {
    peer.waiting.remove(this);
  }
  if (peer.held == 0 && peer.waiting.empty()) slots_.peers_.erase(peer_);
  slots_.GrantNext();
}

void TransferSlots::CancelWaiting(ReplicaId peer) {
  const std::lock_guard lock(mutex_);
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  for (Ticket* const ticket : found->second.waiting) ticket->is_cancelled_ = true;
  found->second.waiting.clear();
}

// Each caller has added one ticket or freed one slot, so at most one grant is due.
void TransferSlots::GrantNext() {
  if (held_ == kPerProcess) return;
  const auto rank = [](const Peer& peer) { return std::pair(peer.held, peer.last_grant); };
  Peer* next = nullptr;
  for (auto& [id, peer] : peers_) {
    if (peer.waiting.empty() || peer.held == kPerPeer) continue;
    if (next == nullptr || rank(peer) < rank(*next)) next = &peer;
  }
  if (next == nullptr) return;
  Ticket& ticket = *next->waiting.front();
  next->waiting.pop_front();
  ++next->held;
  ++held_;
  next->last_grant = ++grants_;
  ticket.is_granted_ = true;
  if (ticket.on_granted_) ticket.on_granted_();
}

}  // namespace blixard::raft
