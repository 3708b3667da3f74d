#include "rpc/service/level_holders.h"

#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "raft/core/feature_level.h"

namespace blixard::rpc {
namespace {

// The conditions of Leader::LevelOfAll.
absl::string_view WhyPeerHoldsLevel(const raft::PeerStatus& peer,
                                    const raft::FeatureLevel& newest) {
  if (!peer.recent_active) return "is unreachable (start or remove it)";
  if (peer.lost_data) return "has lost its data (remove it)";
  if (peer.match == raft::LogIndex{0}) return "has not stored any entry yet";
  return peer.offered_level.Covers(newest) ? "" : "runs an older version or sets --hold-level";
}

absl::string_view WhyLeaderHoldsLevel(const raft::NodeStatus& node,
                                      const raft::FeatureLevel& newest) {
  if (node.holds_level) return "sets --hold-level";
  return node.newest_level.Covers(newest) ? "" : "runs an older version";
}

}  // namespace

std::string DescribeLevelHolders(const raft::NodeStatus& node) {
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
  return absl::StrCat("the cluster stays at feature level ", active.state_machine, " instead of ",
                      newest.state_machine, ": ", absl::StrJoin(holders, "; "));
}

}  // namespace blixard::rpc
