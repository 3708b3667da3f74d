#include "rpc/client/state_differences.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace blixard::rpc {
namespace {

using Checkpoints = std::map<uint64_t, const v1::StateCheckpoint*>;  // after one entry, by replica

struct Side {
  const v1::StateCheckpoint* checkpoint = nullptr;  // of one that knows the parts, if any does
  std::vector<uint64_t> replicas{};
};

bool IsMember(const v1::MemberIds& members, uint64_t id) {
  return std::ranges::contains(members.voters(), id) ||
         std::ranges::contains(members.outgoing_voters(), id) ||
         std::ranges::contains(members.learners(), id);
}

bool IsMajority(const google::protobuf::RepeatedField<uint64_t>& voters, const Side& side) {
  const auto agree = std::count_if(side.replicas.begin(), side.replicas.end(),
                                   [&](uint64_t id) { return std::ranges::contains(voters, id); });
  return 2 * agree > voters.size();
}

// While several voters change, a majority of those that go has to agree as well.
bool IsMajority(const v1::MemberIds& members, const Side& side) {
  return IsMajority(members.voters(), side) &&
         (members.outgoing_voters().empty() || IsMajority(members.outgoing_voters(), side));
}

std::map<uint64_t, Checkpoints, std::greater<>> SortByEntry(
    const v1::ReplicaStatus& informed, absl::Span<const v1::ReplicaStatus> replicas) {
  std::map<uint64_t, Checkpoints, std::greater<>> sorted;
  std::set<uint64_t> seen;
  for (const v1::ReplicaStatus& replica : replicas) {
    if (replica.cluster_id() != informed.cluster_id()) continue;
    if (!IsMember(informed.members(), replica.replica_id())) continue;
    if (!seen.insert(replica.replica_id()).second) continue;
    for (const v1::StateCheckpoint& checkpoint : replica.checkpoints()) {
      sorted[checkpoint.index()].emplace(replica.replica_id(), &checkpoint);
    }
  }
  return sorted;
}

std::vector<Side> TakeSides(const Checkpoints& checkpoints) {
  std::vector<Side> sides;
  for (const auto& [replica, checkpoint] : checkpoints) {
    auto side = std::find_if(sides.begin(), sides.end(), [&](const Side& other) {
      return other.checkpoint->digest() == checkpoint->digest();
    });
    if (side == sides.end()) side = sides.insert(side, {.checkpoint = checkpoint});
    if (side->checkpoint->nodes_digest().empty()) side->checkpoint = checkpoint;
    side->replicas.push_back(replica);
  }
  return sides;
}

std::vector<std::string> PartsThatDiffer(const std::vector<Side>& sides) {
  const auto differs = [&](const std::string& (v1::StateCheckpoint::*digest)() const) {
    return std::any_of(sides.begin(), sides.end(), [&](const Side& side) {
      return (side.checkpoint->*digest)() != (sides.front().checkpoint->*digest)();
    });
  };
  const bool known = std::all_of(sides.begin(), sides.end(), [](const Side& side) {
    return !side.checkpoint->nodes_digest().empty();
  });
  std::vector<std::string> parts;
  if (!known) return parts;
  if (differs(&v1::StateCheckpoint::nodes_digest)) parts.push_back("nodes");
  if (differs(&v1::StateCheckpoint::vms_digest)) parts.push_back("VMs");
  if (differs(&v1::StateCheckpoint::requests_digest)) parts.push_back("requests");
  return parts;
}

bool Agree(const v1::ReplicaStatus& a, const v1::ReplicaStatus& b) {
  return std::ranges::all_of(a.checkpoints(), [&](const v1::StateCheckpoint& mine) {
    return std::ranges::all_of(b.checkpoints(), [&](const v1::StateCheckpoint& theirs) {
      return mine.index() != theirs.index() || mine.digest() == theirs.digest();
    });
  });
}

// The usual case, which needs no allocation.
bool AllAgree(absl::Span<const v1::ReplicaStatus> replicas) {
  for (size_t i = 0; i < replicas.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (!Agree(replicas[i], replicas[j])) return false;
    }
  }
  return true;
}

StateDifference Between(uint64_t index, std::vector<Side> sides) {
  StateDifference difference{.index = index, .parts = PartsThatDiffer(sides)};
  for (Side& side : sides) difference.sides.push_back(std::move(side.replicas));
  return difference;
}

}  // namespace

std::vector<StateDifference> FindStateDifferences(const v1::ReplicaStatus& informed,
                                                  absl::Span<const v1::ReplicaStatus> replicas) {
  if (AllAgree(replicas)) return {};
  const auto sorted = SortByEntry(informed, replicas);
  std::vector<StateDifference> differences;
  std::set<uint64_t> judged, odd;
  std::map<uint64_t, Checkpoints, std::greater<>> open;  // no majority agrees there
  for (const auto& [index, checkpoints] : sorted) {
    Checkpoints unjudged = checkpoints;
    for (uint64_t replica : judged) unjudged.erase(replica);
    const std::vector<Side> sides = TakeSides(checkpoints);
    const auto majority = std::find_if(sides.begin(), sides.end(), [&](const Side& side) {
      return IsMajority(informed.members(), side);
    });
    if (majority == sides.end()) {
      open[index] = std::move(unjudged);
      continue;
    }
    for (const auto& [replica, checkpoint] : unjudged) {
      judged.insert(replica);
      if (checkpoint->digest() == majority->checkpoint->digest()) continue;
      odd.insert(replica);
      differences.push_back(
          Between(index, {*majority, {.checkpoint = checkpoint, .replicas = {replica}}}));
      differences.back().odd = replica;
    }
  }
  // An odd replica explains why it differs from others elsewhere.
  for (auto& [index, checkpoints] : open) {
    for (uint64_t replica : odd) checkpoints.erase(replica);
    std::vector<Side> sides = TakeSides(checkpoints);
    if (sides.size() < 2) continue;
    differences.push_back(Between(index, std::move(sides)));
    break;
  }
  return differences;
}

std::string ToString(const StateDifference& difference) {
  const std::string where =
      absl::StrCat(" at log index ", difference.index, difference.parts.empty() ? "" : " in ",
                   absl::StrJoin(difference.parts, ", "));
  const auto append = [](std::string* out, const std::vector<uint64_t>& side) {
    absl::StrAppend(out, absl::StrJoin(side, ", "));
  };
  if (difference.odd != 0) {
    return absl::StrCat("replica ", difference.odd, " differs from the majority (",
                        absl::StrJoin(difference.sides.front(), ", "), ")", where);
  }
  return absl::StrCat("replicas differ", where, " and no majority agrees: ",
                      absl::StrJoin(difference.sides, " versus ", append));
}

}  // namespace blixard::rpc
