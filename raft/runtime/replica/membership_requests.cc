#include "raft/runtime/replica/membership_requests.h"

#include <utility>

namespace blixard::raft {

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
