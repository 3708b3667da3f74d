#include "rpc/operations/replica_survey.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "rpc/monitoring/watchdog.h"

namespace blixard::rpc {

// These are the voters that `cluster health` does not count. The texts are logged when they change,
// so they contain no measurement.
std::string ExplainNotReady(const v1::ReplicaStatus& status) {
  if (!status.read_error().empty()) return "it is shutting down or serves no reads";
  if (!status.stall().empty()) return "it is stalled";
  return status.disk().free_bytes() < status.disk().reserve_bytes() ? "its disk is full" : "";
}

// A stopping replica acknowledges entries until it exits. The periodic poll of the statuses can
// miss its whole shutdown delay.
void ReplicaSurvey::Ask(raft::ReplicaId peer, const raft::NodeStatus& leader,
                        scheduler::lifecycle::ReplicaHealth& health) {
  const Watchdog::Exemption asking;
  const ForwarderOptions& options = parts_.forwarder.options();
  const auto client =
      clients_.try_emplace(peer, options.find_address(peer), absl::Seconds(2), options.tls).first;
  const absl::StatusOr<v1::ReplicaStatus> status = client->second.GetStatusNow();
  if (!status.ok() || raft::ReplicaId{status->replica_id()} != peer) {
    clients_.erase(client);  // its address or the certificates may have changed
    health.not_ready = "it does not report its status";
    return;
  }
  health.not_ready = ExplainNotReady(*status);
  for (const v1::PeerError& error : status->peer_errors()) {
    health.has_broken_link |= std::ranges::any_of(leader.peers, [&](const raft::PeerStatus& other) {
      return other.id == raft::ReplicaId{error.replica_id()} && other.is_voter &&
             other.recent_active;
    });
  }
}

scheduler::lifecycle::Replicas ReplicaSurvey::Take() {
  constexpr auto kInterval = std::chrono::seconds(1);
  const raft::ReplicaStatus status = parts_.replica.Status();
  if (!status.is_current || !status.stall.empty() || status.node.role != raft::Role::kLeader ||
      parts_.self_check.Results().is_cut_off)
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
    if (peer.is_voter && peer.recent_active && replicas.back().is_up_to_date)
      Ask(peer.id, status.node, replicas.back());
  }
  return replicas;
}

scheduler::lifecycle::Replicas ReplicaSurvey::TakeOnce() {
  scheduler::lifecycle::Replicas replicas = Take();
  const auto is_behind = [](const auto& each) { return each.is_reachable && !each.is_up_to_date; };
  if (!replicas.empty() && std::ranges::none_of(replicas, is_behind)) return replicas;
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  return Take();
}

}  // namespace blixard::rpc
