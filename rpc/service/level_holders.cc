#include "rpc/service/level_holders.h"

#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "raft/core/feature_level.h"
#include "rpc/client/level_error.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

// The conditions of Leader::LevelOfAll.
absl::string_view WhyPeerHoldsLevel(const raft::PeerStatus& peer,
                                    const raft::FeatureLevel& newest) {
  if (!peer.recent_active) return "is unreachable (start or remove it)";
  if (peer.lost_data) return "has lost its data (remove it)";
  if (peer.match == raft::LogIndex{0}) return "has not stored any entry yet";
  return peer.offered_level.Covers(newest) ? ""
                                           : "runs an older version or sets --hold-level (upgrade "
                                             "it, or restart it without the flag)";
}

absl::string_view WhyLeaderHoldsLevel(const raft::NodeStatus& node,
                                      const raft::FeatureLevel& newest) {
  if (node.holds_level) return "sets --hold-level (restart it without the flag)";
  return node.newest_level.Covers(newest) ? "" : "runs an older version (upgrade it)";
}

}  // namespace

std::string DescribeLevelHolders(const raft::NodeStatus& node, uint32_t state_level) {
  raft::FeatureLevel newest = node.newest_level;
  for (const raft::PeerStatus& peer : node.peers) newest = HigherLevel(newest, peer.offered_level);
  const raft::FeatureLevel& active = node.configuration.feature_level;
  if (node.role != raft::Role::kLeader || active.Covers(newest)) return "";
  std::vector<std::string> holders;
  const auto add = [&](raft::ReplicaId id, absl::string_view reason) {
    if (reason.empty()) return;
    holders.push_back(absl::StrCat("replica ", static_cast<uint64_t>(id), " ", reason));
  };
  add(node.id, WhyLeaderHoldsLevel(node, newest));
  for (const raft::PeerStatus& peer : node.peers) add(peer.id, WhyPeerHoldsLevel(peer, newest));
  if (holders.empty()) return "";
  // A new cluster has every feature of the service before all of its members have been up.
  const std::string stays = state_level < newest.state_machine
                                ? absl::StrCat("the cluster stays at feature level ", state_level,
                                               " instead of ", newest.state_machine)
                                : absl::StrCat("the Raft group stays at level ", active.raft,
                                               " instead of ", newest.raft);
  return absl::StrCat(stays, ": ", absl::StrJoin(holders, "; "));
}

grpc::Status UpgradeWaitsStatus(const raft::NodeStatus& leader, uint32_t state_level) {
  const std::string holders = DescribeLevelHolders(leader, state_level);
  return WithReason(
      {grpc::StatusCode::RESOURCE_EXHAUSTED,
       absl::StrCat("writes and failover wait until the stored data is upgraded",
                    holders.empty() ? "" : "; ", holders, "; nothing was done, retry later")},
      kLevelTooLowReason, absl::Seconds(1));
}

grpc::Status LevelTooLowStatus(uint32_t needed, uint32_t active) {
  return WithReason(
      {grpc::StatusCode::FAILED_PRECONDITION,
       absl::StrCat("the request needs feature level ", needed, " and the cluster is at level ",
                    active,
                    " until every member is reachable and upgraded and none sets "
                    "--hold-level (see blixardctl cluster members); nothing was done")},
      kLevelTooLowReason);
}

}  // namespace blixard::rpc
