// Linearizable reads as whoever asks sees them (thesis 6.4); the leader's part is in
// leader_reads.cc.
#include <algorithm>

#include "raft/core/raw_node.h"

namespace blixard::raft {

absl::StatusOr<ReadToken> RawNode::ReadIndex() {
  if (leader_ == kNoReplica) return absl::UnavailableError("no leader is known");
  const bool has_room =
      leadership_.has_value() ? leadership_->HasRoomForReads() : !forwarded_reads_.full();
  if (!has_room) {
    return absl::ResourceExhaustedError("too many reads are pending; retry later");
  }
  const ReadToken token{next_token_++};
  if (leadership_.has_value()) {
    leadership_->AddRead(state_.config.id, token);
  } else {
    forwarded_reads_.Add(token, state_.ticks);
    SendNow(MessageType::kReadIndex, leader_).context = static_cast<uint64_t>(token);
  }
  return token;
}

std::optional<LogIndex> RawNode::LeaseRead() const {
  return leadership_.has_value() ? leadership_->LeaseRead() : std::nullopt;
}

void RawNode::RefuseForwardedReads(uint64_t asked_by) {
  while (const std::optional<ReadToken> token = forwarded_reads_.TakeAddedBy(asked_by)) {
    state_.ready.Answer({.token = *token, .refused = true, .index = {}});
  }
}

void RawNode::RefuseRead(const Message& request) {
  Message& reply = SendNow(MessageType::kReadIndexReply, request.from);
  reply.context = request.context;
  reply.reject = true;
}

void RawNode::HandleReadIndex(const Message& request) {
  if (!leadership_.has_value() || !leadership_->HasRoomForReads()) return RefuseRead(request);
  leadership_->AddRead(request.from, ReadToken{request.context});
}

void RawNode::HandleReadIndexReply(const Message& reply) {
  const ReadToken token{reply.context};
  if (!forwarded_reads_.Take(token)) return;
  // The index was the leader's commit index. Otherwise the read might wait for the next heartbeat.
  if (!reply.reject) state_.log.CommitTo(std::min(reply.log.index, in_term_.verified));
  state_.ready.Answer({.token = token, .refused = reply.reject, .index = reply.log.index});
}

}  // namespace blixard::raft
