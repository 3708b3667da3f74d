// How a replica's messages reach its peers.
#ifndef BLIXARD_RAFT_RUNTIME_TRANSPORT_H_
#define BLIXARD_RAFT_RUNTIME_TRANSPORT_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace blixard::raft {

// What was dropped instead of being sent, since the transport was made: messages and frames, to
// whichever peer, and of whichever group where several share it.
struct TransportCounters {
  uint64_t link_full = 0;  // as much waited for the peer as may
  uint64_t no_address = 0;
};

// The snapshot chunks (IsSnapshotChunk) in the send queue of one peer, of all groups. They leave it
// in the order in which they came.
struct SnapshotBacklog {
  uint64_t enqueued_bytes = 0;  // since the queue was created
  uint64_t dequeued_bytes = 0;  // of those: sent, or discarded with a broken connection
  bool is_full = false;         // a transfer that has a chunk queued should not add another
};

// The forwarded proposals and outcomes in the send queue of one peer, of all groups.
enum class ForwardBacklog : uint8_t {
  kShort,
  kLong,  // only a group without a proposal in flight should add one
  kFull,  // none should; the remaining room is for outcomes
};

class TransferSlots;

// Called by several of the replica's threads at once. Delivery is
// best effort: messages may be lost, repeated and reordered, and Raft copes; but what arrives must
// be what was sent.
class Transport {
 public:
  virtual ~Transport() = default;

  // Takes a copy of `message` for its peer. Never blocks; drops it when the peer's queue is full.
  virtual void Send(const Message& message) = 0;

  // Every message of this round has been handed over: put them on their way.
  virtual void Flush() = 0;

  // Takes a copy of a piece of a snapshot, or of another frame that is no Message, for
  // MessageReceiver::ReceiveFrame at `to`; otherwise as Send. One further thread calls it, and
  // Flush afterwards. Where it is not carried, a replica that the log no longer reaches stays
  // behind, and none can be added.
  virtual void SendFrame(ReplicaId /*to*/, absl::string_view /*frame*/) {}

  // Who belongs to the group from now on, so that connections may be opened and closed; called by
  // one thread at a time, which may be kept waiting: no proposal waits for it. Messages to others
  // may still come (a replica answers whoever asks). A transport that reaches everybody anyway
  // needs none of it.
  virtual void SetMembers(const Configuration&) {}

  // kInvalidArgument refuses a membership change that would store an address which this transport
  // cannot parse. Any thread; never blocks.
  virtual absl::Status CheckMemberAddress(const MemberAddress& /*member*/) const {
    return absl::OkStatus();
  }

  // The other replicas whose addresses were configured, members or not. An empty or restored
  // replica asks them which group they belong to, and skips that check if there are none. Called
  // once, when the replica starts. A wrapper should forward this.
  virtual std::vector<ReplicaId> ListConfiguredPeers() const { return {}; }

  // Any thread.
  virtual TransportCounters counters() const { return {}; }

  // For a transport that queues frames for a reliable connection, so that queued chunks are not
  // sent again. With nullopt, only a timer decides that. Any thread; never blocks.
  virtual std::optional<SnapshotBacklog> snapshot_backlog(ReplicaId /*peer*/) const {
    return std::nullopt;
  }

  // Forwarded proposals are never sent again, so they wait while this says that the queue is long.
  // Any thread; never blocks.
  virtual ForwardBacklog forward_backlog(ReplicaId /*peer*/) const {
    return ForwardBacklog::kShort;
  }

  // GroupHub's limit on the snapshot transfers of its groups; null: none. Only a transport that
  // wraps another overrides it, to forward the call.
  virtual TransferSlots* transfer_slots() { return nullptr; }
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_TRANSPORT_H_
