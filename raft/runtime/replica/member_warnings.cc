#include "raft/runtime/replica/member_warnings.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::raft {
namespace {

void WarnOfMember(const RawNode& node, ReplicaId id, absl::string_view text) {
  LOG(WARNING) << "replica " << id << " of cluster " << node.config().cluster << " " << text;
}

// Stores `holds`, and returns whether it has just become true.
bool HasBegun(bool holds, bool& held) { return !std::exchange(held, holds) && holds; }

}  // namespace

void MemberWarnings::Tick() {
  const Configuration& members = node_.configuration();
  const bool has_others =
      members.voters.size() + members.learners.size() > (members.HasMember(node_.id()) ? 1U : 0U);
  if (HasBegun(bootstraps_alone_ && has_others, could_split_)) {
    WarnOfMember(node_, node_.id(),
                 "is configured as the only initial voter, but has peers; on an empty disk it "
                 "would bootstrap a second cluster. Configure it to join, with no initial voters");
  }
  if (HasBegun(node_.LostData(), has_lost_data_)) {
    WarnOfMember(node_, node_.id(),
                 members.IsEmpty()
                     ? "has an empty data directory, but the cluster is already initialized, so it "
                       "neither votes nor replicates; restart it with its original data directory, "
                       "or remove it and add a replica with a new ID. If most voters have lost "
                       "their data, stop the rest, and run blixardctl wal recover-membership only "
                       "on the one with the highest last term, then index, in its log or snapshot. "
                       "To form a new, empty cluster instead, give every replica a new data "
                       "directory"
                     : "lost acknowledged log entries and does not vote; remove it and add a "
                       "replica with a new ID");
  }
  const bool suspects_peer = std::exchange(suspects_peer_, false) && node_.role() == Role::kLeader;
  if (suspects_peer || !lost_peers_.empty()) ReviewPeers();
}

void MemberWarnings::ReviewPeers() {
  std::vector<ReplicaId> lost;
  for (const PeerStatus& peer : node_.GetStatus().peers) {
    if (!peer.lost_data) continue;
    lost.push_back(peer.id);
    if (!std::ranges::contains(lost_peers_, peer.id))
      WarnOfMember(node_, peer.id, "lost acknowledged log entries, and counts in no quorum");
  }
  lost_peers_ = std::move(lost);
}

}  // namespace blixard::raft
