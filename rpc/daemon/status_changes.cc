#include "rpc/daemon/status_changes.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "raft/core/configuration.h"
#include "raft/core/node_status.h"

namespace blixard::rpc {
namespace {

using Changes = std::vector<StatusChange>;

std::string Name(raft::ReplicaId id, const std::string& address) {
  const std::string name = absl::StrCat("replica ", static_cast<uint64_t>(id));
  return address.empty() ? name : absl::StrCat(name, " at ", address);
}

std::string TermAndIndex(const raft::NodeStatus& node) {
  return absl::StrCat(" (term ", node.term.value, ", commit index ", node.commit_index.value, ")");
}

}  // namespace

std::vector<StatusChange> FindStatusChanges(
    const raft::ReplicaStatus& before, const raft::ReplicaStatus& now,
    const std::function<std::string(raft::ReplicaId)>& address_of) {
  Changes changes;
  const raft::NodeStatus& was = before.node;
  const raft::NodeStatus& is = now.node;

  if (now.stall.empty() != before.stall.empty()) {
    changes.push_back(now.stall.empty() ? StatusChange{false, "no longer stalled"}
                                        : StatusChange{true, absl::StrCat("stalled: ", now.stall)});
  }

  if (is.leader != was.leader) {
    if (is.leader == raft::kNoReplica) {
      changes.push_back({true, absl::StrCat("no leader", TermAndIndex(is))});
    } else if (is.leader == is.id) {
      changes.push_back({false, absl::StrCat("this replica is the leader", TermAndIndex(is))});
    } else {
      changes.push_back({false, absl::StrCat(Name(is.leader, address_of(is.leader)),
                                             " is the leader", TermAndIndex(is))});
    }
  }

  // A new leader takes those for silent that it has not heard from yet: they are told of at the
  // next look.
  const bool led = was.role == raft::Role::kLeader && was.term == is.term;
  for (const raft::PeerStatus& peer : is.peers) {
    const auto last = std::ranges::find(was.peers, peer.id, &raft::PeerStatus::id);
    if (!led || last == was.peers.end()) continue;
    const std::string name = Name(peer.id, address_of(peer.id));
    if (last->recent_active && !peer.recent_active) {
      changes.push_back({true, absl::StrCat(name, " is unreachable")});
    } else if (!last->recent_active && peer.recent_active) {
      changes.push_back({false, absl::StrCat(name, " is reachable")});
    }
  }

  if (is.configuration != was.configuration) {
    changes.push_back({false, absl::StrCat("membership changed to ", ToString(is.configuration))});
  }

  if (now.space.low() != before.space.low()) {
    const std::string room =
        absl::StrCat(now.space.directory, " has ", now.space.free_bytes >> 20,
                     " MiB free and the reserve is ", now.space.wanted_bytes >> 20, " MiB");
    changes.push_back(now.space.low()
                          ? StatusChange{true, absl::StrCat(room, ": rejecting writes")}
                          : StatusChange{false, absl::StrCat(room, ": accepting writes again")});
  }

  const raft::SnapshotCounters& shots = now.counters.snapshots;
  const raft::SnapshotCounters& shots_before = before.counters.snapshots;
  const std::string up_to = absl::StrCat(" at index ", is.snapshot_index.value);
  if (shots.received > shots_before.received) {
    changes.push_back({false, absl::StrCat("received a snapshot", up_to)});
  } else if (shots.taken > shots_before.taken) {
    changes.push_back({false, absl::StrCat("took a snapshot", up_to)});
  }
  return changes;
}

}  // namespace blixard::rpc
