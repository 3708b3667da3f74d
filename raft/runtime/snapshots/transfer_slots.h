// Limits the outgoing snapshot transfers of all groups of a process.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_TRANSFER_SLOTS_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_TRANSFER_SLOTS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>

#include "raft/core/types.h"

namespace blixard::raft {

// A free slot goes to the peer that holds the fewest, and among those to the one that was served
// least recently, so a dead peer's long queue does not starve another peer. The transfers to one
// peer start in the order of their tickets. Thread-safe. Must outlive its tickets.
class TransferSlots {
 public:
  static constexpr size_t kPerPeer = 4;
  static constexpr size_t kPerProcess = 16;

  // A place in the queue, and then a slot until it is destroyed.
  class Ticket {
   public:
    // `on_granted` may be null. It runs at most once, on any thread and possibly in this
    // constructor, but not after the destructor. It must neither block nor use the slots.
    Ticket(TransferSlots& slots, ReplicaId peer, std::function<void()> on_granted);
    ~Ticket();

    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    bool is_granted() const { return is_granted_; }
    bool is_cancelled() const { return is_cancelled_; }  // it will never be granted

   private:
    friend class TransferSlots;

    TransferSlots& slots_;
    const ReplicaId peer_;
    const std::function<void()> on_granted_;
    std::atomic<bool> is_granted_ = false;
    std::atomic<bool> is_cancelled_ = false;
  };

  // Cancels the tickets that wait for `peer`. Their owners are not called.
  void CancelWaiting(ReplicaId peer);

 private:
  struct Peer {
    std::list<Ticket*> waiting;
    size_t held = 0;
    uint64_t last_grant = 0;
  };

  void GrantNext();  // mutex_ is held

  std::mutex mutex_;
  // All guarded by mutex_.
  std::map<ReplicaId, Peer> peers_;  // those with a ticket
  size_t held_ = 0;
  uint64_t grants_ = 0;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_TRANSFER_SLOTS_H_
