// The send queue of one peer, which all groups of a process share.
#ifndef BLIXARD_RPC_TRANSPORT_SEND_QUEUE_H_
#define BLIXARD_RPC_TRANSPORT_SEND_QUEUE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/transport.h"
#include "rpc/transport/peer_wire.h"

namespace blixard::rpc {

// Bytes that wait for one peer; once they are reached, messages are dropped until there is less,
// and Raft repeats them. So at most this and one message wait, and five eighths as much of
// forwarded proposals and outcomes. A suspended peer must not make this replica grow (redpanda
// #26737).
inline constexpr size_t kMaxWaitingBytes = size_t{16} << 20;

// One FIFO per traffic class, served by deficit round robin. Each round starts with control
// messages, so they wait for at most one round of the others, and every class keeps a share of a
// saturated link. Allocates only while it grows. Not thread-safe.
class SendQueue {
 public:
  enum class Class : uint8_t {
    kControl,    // votes, heartbeats, reads, replies and snapshot acknowledgements
    kEntries,    // appends, and the messages that should not overtake them
    kSnapshots,  // chunks
    kForwarded   // notes with a payload: forwarded proposals and their outcomes
  };
  static Class ClassOf(const raft::Message& message);
  static Class ClassOf(absl::string_view frame);

  explicit SendQueue(size_t max_bytes);

  // Whether to accept another message. `buffered_bytes` have left the queue but not reached the
  // socket, and count towards the limit. Entries cannot take the room of snapshots, and neither can
  // take that of control messages. Forwarded notes have their own room beside the limit.
  bool HasRoom(Class traffic, size_t buffered_bytes) const;

  // Skips a large append that is already queued: a leader repeats its probe with every heartbeat.
  void Push(const raft::Message& message);
  void Push(absl::string_view frame);

  // Passes one round to `wire`, as one batch per class. A round may be empty after a large message.
  void SendRound(PeerWire& wire, std::string& output);

  void Clear();

  size_t bytes() const;
  raft::SnapshotBacklog backlog() const;
  raft::ForwardBacklog forward_backlog() const;

 private:
  struct AppendId {
    raft::ClusterId group{0};
    raft::Term term;
    uint64_t session = 0;
    raft::LogIndex previous;
    size_t entries = 0;
    bool operator==(const AppendId&) const = default;
  };

  // Whole messages that leave the queue together. Small ones need no record of their own this way.
  struct Segment {
    uint64_t end = 0;
    std::optional<AppendId> last_append;
  };

  // Unused at the front of a lane's buffer. Large buffers are page-aligned, and a wire copies each
  // batch behind a short header. On AMD Zen, memcpy can be 15 times slower when the target's offset
  // in its page is just above the source's.
  static constexpr size_t kPaddingBytes = 256;

  // Positions count all bytes that were ever pushed.
  struct Lane {
    uint64_t end() const { return buffer_start + buffer.size() - kPaddingBytes; }
    size_t bytes() const { return end() - dequeued; }
    void CloseFullSegment(const std::optional<AppendId>& last_append);
    absl::string_view TakeTurn();
    void Compact();

    int64_t quantum_bytes = 0;
    int64_t credit_bytes = 0;  // negative after a turn that exceeded the quantum
    std::string buffer = std::string(kPaddingBytes, 0);
    uint64_t buffer_start = 0;
    uint64_t dequeued = 0;
    std::vector<Segment> segments = {};  // the bytes after the last one form an open segment
  };

  Lane& LaneOf(Class traffic) { return lanes_[static_cast<size_t>(traffic)]; }
  const Lane& LaneOf(Class traffic) const { return lanes_[static_cast<size_t>(traffic)]; }

  const size_t max_bytes_;
  std::array<Lane, 4> lanes_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_SEND_QUEUE_H_
