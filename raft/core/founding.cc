#include "raft/core/founding.h"

#include "absl/status/status.h"
#include "raft/core/message_check.h"
#include "raft/core/raw_node.h"

namespace blixard::raft {
namespace {

bool IsFromLeader(const Message& message) {
  return message.type == MessageType::kAppend || message.type == MessageType::kSnapshot ||
         message.type == MessageType::kHeartbeat;
}

}  // namespace

bool IsFounded(const RaftLog& log) {
  if (log.commit_index() > LogIndex{0}) return true;
  for (LogIndex index = log.first_index(); index <= log.last_index(); ++index) {
    if (log.At(index).type != EntryType::kEmpty) return true;
  }
  return false;
}

absl::Status RawNode::CheckOrigin(const Message& message) const {
  // A group gets its identity only after every member has taken its leader's mark. So another
  // identity is foreign even during the founding, and gets no vote and counts toward no quorum.
  const bool is_conclusive = message.identity != kNoIdentity && !IsFromLeader(message);
  return CheckIdentity(is_conclusive && state_.IsFounding() ? state_.founding_mark : origin(),
                       message);
}

void RawNode::TakeLeadersMark(const Message& message) {
  if (state_.identity() != kNoIdentity || !state_.config.uses_founding_mark) return;
  if (!IsFromLeader(message)) return;
  const GroupIdentity mark = OriginOf(message);
  if (mark == kNoIdentity) {
    if (message.type == MessageType::kHeartbeat) return;  // routine ones omit the mark
    if (!state_.IsFounding() && state_.WantedLevel().raft == 0) return;
  }
  state_.StoreFoundingMark(mark);
}

}  // namespace blixard::raft
