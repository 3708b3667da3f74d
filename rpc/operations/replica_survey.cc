#include "rpc/operations/replica_survey.h"

#include <cstdint>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {

scheduler::lifecycle::Replicas ReplicaSurvey::Take() {
  constexpr auto kInterval = std::chrono::seconds(1);
  const raft::ReplicaStatus status = replica_.Status();
  if (!status.is_current || !status.stall.empty() || status.node.role != raft::Role::kLeader)
    return {};
  if (const auto now = std::chrono::steady_clock::now(); now - sampled_at_ >= kInterval) {
    barrier_ = now - sampled_at_ < 2 * kInterval ? sample_ : status.node.commit_index;
    sample_ = status.node.commit_index;
    sampled_at_ = now;
  }
  scheduler::lifecycle::Replicas replicas = {
      {.id = absl::StrCat(static_cast<uint64_t>(status.node.id))}};
  for (const raft::PeerStatus& peer : status.node.peers) {
    replicas.push_back({.id = absl::StrCat(static_cast<uint64_t>(peer.id)),
                        .is_reachable = peer.recent_active,
                        .is_up_to_date = !peer.lost_data && peer.match >= barrier_,
                        .is_voter = peer.is_voter});
  }
  return replicas;
}

}  // namespace blixard::rpc
