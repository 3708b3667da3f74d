#include "raft/runtime/replica/membership_requests.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace blixard::raft {
namespace {

// Whether the node itself refuses to make `id` a voter (Leader::CheckNewVoter).
bool IsUnfitToVote(const NodeStatus& leader, ReplicaId id, uint64_t max_lag) {
  const auto peer = std::ranges::find(leader.peers, id, &PeerStatus::id);
  if (peer == leader.peers.end()) return max_lag != kAnyLag;
  return peer->lost_data ||
         (max_lag != kAnyLag && (!peer->recent_active || peer->state != ProgressState::kReplicate ||
                                 leader.last_index - peer->match > max_lag));
}

// The old voters would commit such a change, and then nothing could undo it. A change that the node
// refuses passes, so that the caller gets the node's error.
absl::Status CheckQuorumIsLeft(const RawNode& node, const ConfigurationChange& change) {
  const NodeStatus now = node.GetStatus();
  if (now.role != Role::kLeader || now.transferee != kNoReplica) return absl::OkStatus();
  const absl::StatusOr<Configuration> after = Apply(now.configuration, change);
  if (!after.ok() || !CheckChangesSomething(now.configuration, change).ok())
    return absl::OkStatus();
  const std::vector<ReplicaId> members = now.configuration.Members();
  const auto leaving = std::ranges::find_if(members, [&](ReplicaId id) {
    return now.configuration.HasVoter(id) && std::ranges::count(after->voters, id) == 0;
  });
  if (leaving == members.end()) return absl::OkStatus();
  size_t reachable = 0;
  for (const ReplicaId id : after->voters) {
    const bool is_new = !now.configuration.HasVoter(id);
    if (is_new && IsUnfitToVote(now, id, node.config().max_new_voter_lag)) return absl::OkStatus();
    const auto peer = std::ranges::find(now.peers, id, &PeerStatus::id);
    // A new voter that is absent has got here by kAnyLag.
    if (is_new || id == now.id || (peer->recent_active && !peer->lost_data)) ++reachable;
  }
  if (2 * reachable > after->voters.size()) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(after->HasLearner(*leaving) ? "demoting" : "removing",
                                             " replica ", static_cast<uint64_t>(*leaving),
                                             " would lose quorum: only ", reachable, " of the ",
                                             after->voters.size(),
                                             " remaining voters are reachable; start the others, "
                                             "or add and promote another replica first"));
}

}  // namespace

void MembershipRequests::Take(ReplicaRequest request) {
  if (pending_.has_value()) {
    return request.End(
        absl::UnavailableError("another membership change is in progress; retry later"));
  }
  if (node_.IsConfirming()) {
    pending_.emplace(Pending{.request = std::move(request), .entry = {}});
  } else {
    Propose(std::move(request));
  }
}

void MembershipRequests::Propose(ReplicaRequest request) {
  if (absl::Status safe = CheckQuorumIsLeft(node_, request.change); !safe.ok())
    return request.End(safe);
  const absl::StatusOr<EntryId> entry = node_.ProposeConfigurationChange(request.change);
  if (!entry.ok()) return request.End(entry.status());
  pending_.emplace(Pending{.request = std::move(request), .entry = *entry});
}

void MembershipRequests::Follow() {
  if (!pending_.has_value()) return;
  if (pending_->entry == EntryId{}) {
    if (node_.IsConfirming()) return;
    ReplicaRequest request = std::move(pending_->request);
    pending_.reset();
    return Propose(std::move(request));
  }
  if (node_.confirmed_change() >= pending_->entry.index) return End(absl::OkStatus());
  if (node_.role() == Role::kLeader && node_.term() == pending_->entry.term) return;
  End(absl::UnavailableError(
      "leadership was lost before the change was confirmed; retry at the new leader"));
}

void MembershipRequests::EndAll() {
  if (!pending_.has_value()) return;
  End(absl::UnavailableError("the replica is shutting down; retry the change at the leader"));
}

void MembershipRequests::End(const absl::Status& status) {
  const Pending ended = *std::exchange(pending_, std::nullopt);
  ended.request.End(status);
}

}  // namespace blixard::raft
