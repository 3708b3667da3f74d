#include "rpc/daemon/unreachable_leader.h"

#include <algorithm>

#include "rpc/operations/replica_survey.h"

namespace blixard::rpc {

raft::ReplicaId UnreachableLeader::Observe(const v1::ReplicaStatus& self,
                                           absl::Span<const v1::ReplicaStatus> peers,
                                           bool missed_leader, Clock::time_point now) {
  const uint64_t term = self.term();
  const bool reports = missed_leader && missed_term_ == term &&
                       (term == last_reported_term_ || now >= next_report_at_);
  missed_term_ = missed_leader ? term : 0;
  reported_term_ = reports ? term : 0;
  if (!reports) return raft::kNoReplica;
  last_reported_term_ = term;
  next_report_at_ = now + kCooldown;

  const auto& voters = self.members().voters();
  auto reporters = std::ranges::count(voters, self.replica_id());
  const v1::ReplicaStatus* successor = nullptr;
  for (const v1::ReplicaStatus& peer : peers) {
    if (peer.unreachable_leader_term() != term || peer.cluster_id() != self.cluster_id() ||
        !std::ranges::contains(voters, peer.replica_id()))
      continue;
    ++reporters;
    if (peer.lost_data() || !ExplainNotReady(peer).empty()) continue;
    if (successor == nullptr || peer.last_index() > successor->last_index()) successor = &peer;
  }
  if (2 * reporters <= voters.size() || successor == nullptr || now < next_transfer_at_)
    return raft::kNoReplica;
  next_transfer_at_ = now + kCooldown;
  return raft::ReplicaId{successor->replica_id()};
}

}  // namespace blixard::rpc
