// Leadership handed over on purpose (thesis 3.10), as who asks for it and who receives it see it.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "raft/core/raw_node.h"

namespace blixard::raft {

absl::Status RawNode::TransferLeader(ReplicaId to) {
  if (!state_.configuration.HasVoter(to)) {
    return absl::InvalidArgumentError(absl::StrCat("cannot transfer leadership to replica ",
                                                   static_cast<uint64_t>(to),
                                                   ": it is not a voter"));
  }
  if (leader_ == kNoReplica) return absl::UnavailableError("no leader is known");
  if (leadership_.has_value()) {
    leadership_->TransferTo(to);
  } else {
    SendNow(MessageType::kTransferLeader, leader_).context = static_cast<uint64_t>(to);
  }
  return absl::OkStatus();
}

// Its promotion may be in the log but not applied here: then it campaigns as soon as it is, within
// an election timeout (tikv #4045).
void RawNode::HandleTimeoutNow(const Message& message) {
  if (state_.log.Holds(message.log)) {
    in_term_.verified = std::max(in_term_.verified, message.log.index);
    state_.log.CommitTo(std::min(message.commit, message.log.index));
  }
  asked_to_campaign_until_ = state_.ActiveUntil();
  CampaignIfAsked();
}

void RawNode::CampaignIfAsked() {
  if (asked_to_campaign_until_ == 0 || role_ != Role::kFollower || MustYield()) return;
  if (state_.ticks >= asked_to_campaign_until_) {
    asked_to_campaign_until_ = 0;
    return;
  }
  if (!state_.IsVoter() || lost_data_ || HasUnappliedChange()) return;
  asked_to_campaign_until_ = 0;
  ++campaigns_;
  BecomeCandidate(Campaigning::kByTransfer);
}

// Refuses to be the reason for a stale lease read.
void RawNode::ForgetLeader() {
  if (leadership_.has_value() || state_.config.lease.enabled || leader_ == kNoReplica) return;
  const uint32_t elapsed = election_elapsed_ticks_;
  BecomeFollower(state_.term, kNoReplica);
  election_elapsed_ticks_ = elapsed;
}

}  // namespace blixard::raft
