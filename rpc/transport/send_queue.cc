#include "rpc/transport/send_queue.h"

#include <algorithm>

#include "raft/core/message_codec.h"
#include "raft/storage/snapshot_transfer_codec.h"

namespace blixard::rpc {
namespace {

constexpr size_t kSegmentBytes = 16 << 10;
// Snapshots get a fifth of a link that entries saturate.
constexpr int64_t kMessageQuantumBytes = 64 << 10;
constexpr int64_t kSnapshotQuantumBytes = 16 << 10;
// So that a few messages which happen to queue up do not allocate.
constexpr size_t kInitialLaneBytes = 4 << 10;

}  // namespace

SendQueue::Class SendQueue::ClassOf(const raft::Message& message) {
  const bool follows_log = message.type == raft::MessageType::kAppend ||
                           message.type == raft::MessageType::kSnapshot ||
                           message.type == raft::MessageType::kTimeoutNow;
  if (follows_log) return Class::kEntries;
  return message.payload.size() > 0 ? Class::kForwarded : Class::kControl;
}

SendQueue::Class SendQueue::ClassOf(absl::string_view frame) {
  return raft::IsSnapshotChunk(frame) ? Class::kSnapshots : Class::kControl;
}

SendQueue::SendQueue(size_t max_bytes) : max_bytes_(max_bytes) {
  for (const Class traffic : {Class::kControl, Class::kEntries, Class::kForwarded}) {
    LaneOf(traffic).quantum_bytes = kMessageQuantumBytes;
    LaneOf(traffic).buffer.reserve(kInitialLaneBytes);
  }
  LaneOf(Class::kSnapshots).quantum_bytes = kSnapshotQuantumBytes;
}

bool SendQueue::HasRoom(Class traffic, size_t buffered_bytes) const {
  // Half of the limit is for one group's largest outcomes, and an eighth for proposals.
  const size_t forwarded = LaneOf(Class::kForwarded).bytes();
  if (traffic == Class::kForwarded) return forwarded < (max_bytes_ / 2) + (max_bytes_ / 8);
  if (traffic == Class::kEntries && LaneOf(traffic).bytes() >= max_bytes_ - max_bytes_ / 4)
    return false;
  const size_t reserved = traffic == Class::kControl ? 0 : max_bytes_ / 8;
  return bytes() - forwarded + buffered_bytes < max_bytes_ - reserved;
}

void SendQueue::Push(const raft::Message& message) {
  Lane& lane = LaneOf(ClassOf(message));
  std::optional<AppendId> append;
  if (!message.entries.empty()) {
    append = AppendId{.group = message.cluster,
                      .term = message.term,
                      .session = message.context,
                      .previous = message.log.index,
                      .entries = message.entries.size()};
    if (std::ranges::contains(lane.segments, append, &Segment::last_append)) return;
  }
  raft::EncodeMessage(message, lane.buffer);
  lane.CloseFullSegment(append);
}

void SendQueue::Push(absl::string_view frame) {
  Lane& lane = LaneOf(ClassOf(frame));
  lane.buffer.append(frame.data(), frame.size());
  lane.CloseFullSegment(std::nullopt);
}

void SendQueue::SendRound(PeerWire& wire, std::string& output) {
  for (Lane& lane : lanes_) {
    const absl::string_view batch = lane.TakeTurn();
    if (batch.empty()) continue;
    wire.Send(batch, output);
    lane.Compact();
  }
}

void SendQueue::Clear() {
  for (Lane& lane : lanes_) {
    lane.dequeued = lane.end();
    lane.segments.clear();
    lane.Compact();
  }
}

size_t SendQueue::bytes() const {
  size_t sum = 0;
  for (const Lane& lane : lanes_) sum += lane.bytes();
  return sum;
}

// Senders pause at half of the room that entries leave, so that their chunks are not dropped.
raft::SnapshotBacklog SendQueue::backlog() const {
  const Lane& lane = LaneOf(Class::kSnapshots);
  return {.enqueued_bytes = lane.end(),
          .dequeued_bytes = lane.dequeued,
          .is_full = lane.bytes() > max_bytes_ / 16};
}

raft::ForwardBacklog SendQueue::forward_backlog() const {
  const size_t bytes = LaneOf(Class::kForwarded).bytes();
  if (bytes > max_bytes_ / 8) return raft::ForwardBacklog::kFull;
  return bytes > max_bytes_ / 16 ? raft::ForwardBacklog::kLong : raft::ForwardBacklog::kShort;
}

void SendQueue::Lane::CloseFullSegment(const std::optional<AppendId>& last_append) {
  const uint64_t start = segments.empty() ? dequeued : segments.back().end;
  if (end() - start >= kSegmentBytes) segments.push_back({end(), last_append});
}

// The result is valid until the buffer changes.
absl::string_view SendQueue::Lane::TakeTurn() {
  const uint64_t start = dequeued;
  auto next = segments.begin();
  credit_bytes += quantum_bytes;
  while (credit_bytes > 0 && bytes() > 0) {
    const uint64_t through = next == segments.end() ? end() : (next++)->end;
    credit_bytes -= static_cast<int64_t>(through - dequeued);
    dequeued = through;
  }
  credit_bytes = std::min<int64_t>(credit_bytes, 0);  // an idle class saves nothing up
  segments.erase(segments.begin(), next);
  return absl::string_view(buffer).substr(kPaddingBytes + start - buffer_start, dequeued - start);
}

// Moves no more bytes than have left since the last time.
void SendQueue::Lane::Compact() {
  if (dequeued - buffer_start < bytes()) return;
  buffer.erase(kPaddingBytes, dequeued - buffer_start);
  buffer_start = dequeued;
}

}  // namespace blixard::rpc
