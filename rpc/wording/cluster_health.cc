#include "rpc/wording/cluster_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>

#include "absl/time/time.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "rpc/wording/failure_tolerance.h"

namespace blixard::rpc {
namespace {

using Troubles = std::vector<std::string>;

void AddOwnTroubles(const v1::ClusterMember& member, Troubles& troubles) {
  const auto add = [&](const std::string& what) {
    troubles.push_back(fmt::format("replica {}: {}", member.replica_id(), what));
  };
  if (!member.failure().empty()) add("stopped after a fatal error: " + member.failure());
  if (member.lost_data() && member.last_index() == 0) {
    add("has an empty data directory, but the cluster is already initialized; restart it with its "
        "original data directory, or remove it and add a replica with a new ID. To form a new, "
        "empty cluster instead, give every replica a new data directory");
  } else if (member.lost_data()) {
    add("lost acknowledged log entries and does not vote; remove it and add a replica with a new "
        "ID");
  }
  if (member.disk().low()) {
    add(
        fmt::format("rejects writes: {} has {:.0f} MiB free, below the reserve of {:.0f} MiB; free "
                    "up disk space",
                    member.disk().directory(), Mib(member.disk().free_bytes()),
                    Mib(member.disk().reserve_bytes())));
  }
}

// A replica that was removed may not know it, and one that waits to be added does not belong yet.
void AddStranger(const v1::ClusterMember& member, const v1::ClusterMember& leader,
                 Troubles& troubles) {
  if (!member.group().empty() && !leader.group().empty() && member.group() != leader.group()) {
    troubles.push_back(
        fmt::format("replica {}: belongs to another cluster (identity {}, but leader {} has {}); "
                    "check its data directory and address",
                    member.replica_id(), member.group(), leader.replica_id(), leader.group()));
    return;
  }
  const double id = member.replica_id();
  if (std::ranges::contains(leader.voters(), id) ||
      std::ranges::contains(leader.outgoing_voters(), id) ||
      std::ranges::contains(leader.learners(), id)) {
    return;
  }
  troubles.push_back(
      fmt::format("replica {}: is not a member according to leader {}; stop its process, or add it "
                  "with blixardctl cluster add",
                  id, leader.replica_id()));
}

// Such a follower may respond to heartbeats, but a quorum cannot rely on it.
bool IsStalledOrFailed(double id, const std::vector<v1::ReplicaStatus>& replicas) {
  return std::any_of(replicas.begin(), replicas.end(), [id](const v1::ReplicaStatus& replica) {
    return static_cast<double>(replica.replica_id()) == id &&
           (!replica.stall().empty() || !replica.failure().empty());
  });
}

// Empty if the leader's response is not among `replicas`.
const v1::PeerProgress& FindProgress(const v1::ClusterMember& leader, double follower,
                                     const std::vector<v1::ReplicaStatus>& replicas) {
  for (const v1::ReplicaStatus& replica : replicas) {
    if (static_cast<double>(replica.replica_id()) != leader.replica_id()) continue;
    for (const v1::PeerProgress& peer : replica.peers()) {
      if (static_cast<double>(peer.replica_id()) == follower) return peer;
    }
  }
  return v1::PeerProgress::default_instance();
}

// Returns whether a replica waits for the cluster's first election.
bool AddAwaitedFounders(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  bool is_founding = false;
  for (const v1::ReplicaStatus& replica : replicas) {
    std::vector<raft::ReplicaId> awaited;
    for (const uint64_t id : replica.awaited_founders()) awaited.push_back(raft::ReplicaId{id});
    if (awaited.empty()) continue;
    is_founding = true;
    health.add_troubles(fmt::format("no leader: replica {} {}", replica.replica_id(),
                                    raft::DescribeAwaitedFounders(awaited)));
  }
  return is_founding;
}

// Without a response, nothing is known about the leader.
void AddMissingLeader(const v1::ClusterStatus& status, v1::ClusterHealth& health) {
  bool has_response = false;
  for (const v1::ClusterMember& member : status.members()) {
    has_response = has_response || member.error().empty();
    if (member.leader_id() == 0) continue;
    health.add_troubles(fmt::format("no leader responded, although replica {} follows replica {}",
                                    member.replica_id(), member.leader_id()));
    return;
  }
  if (!has_response) return;
  health.add_troubles(
      "no leader: writes are unavailable until a quorum of voters is up and connected");
}

void AddStalls(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    if (replica.stall().empty()) continue;
    health.add_troubles(
        fmt::format("replica {}: stalled: {}", replica.replica_id(), replica.stall()));
  }
}

void AddWaitingUpgrade(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    if (replica.role() != v1::ROLE_LEADER || !replica.awaits_upgrade()) continue;
    const std::string& holders = replica.level_holders();
    health.add_troubles(
        fmt::format("writes and failover wait until the stored data is upgraded{}{}",
                    holders.empty() ? "" : "; ", holders));
  }
}

void AddOverloads(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    if (replica.overload().empty()) continue;
    const bool pauses = replica.leader_id() != 0;  // a follower tells the leader
    health.add_troubles(fmt::format("replica {}: overloaded{}: {}", replica.replica_id(),
                                    pauses ? ", so automatic fencing is paused" : "",
                                    replica.overload()));
  }
}

void AddExpiries(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    for (const v1::ExpiringCertificate& certificate : replica.expiring_certificates()) {
      const absl::Time expiry = absl::FromUnixSeconds(certificate.expiry());
      health.add_warnings(fmt::format(
          "replica {}: {} is valid only until {}", replica.replica_id(), certificate.name(),
          absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", expiry, absl::UTCTimeZone())));
    }
  }
}

void AddPeerErrors(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    for (const v1::PeerError& peer : replica.peer_errors()) {
      health.add_troubles(fmt::format("replica {}: cannot connect to replica {}: {}",
                                      replica.replica_id(), peer.replica_id(), peer.error()));
    }
  }
}

void AddSelfChecks(const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  for (const v1::ReplicaStatus& replica : replicas) {
    if (!replica.read_error().empty()) {
      health.add_troubles(
          fmt::format("replica {}: not ready: {}", replica.replica_id(), replica.read_error()));
    }
    for (const std::string& error : replica.file_errors()) {
      health.add_troubles(fmt::format("replica {}: {}", replica.replica_id(), error));
    }
  }
}

// `working` are the voters that acknowledge entries.
void AddTolerance(std::set<uint64_t> working, const std::vector<v1::ReplicaStatus>& replicas,
                  v1::ClusterHealth& health) {
  BrokenLinks broken;
  for (const v1::ReplicaStatus& replica : replicas) {
    // As a leader it would reject writes, and an idle cluster does not show whether it can store
    // any.
    if (replica.disk().free_bytes() < replica.disk().reserve_bytes())
      working.erase(replica.replica_id());
    // This covers the leader too, and a replica that is shutting down.
    if (!replica.stall().empty() || !replica.read_error().empty())
      working.erase(replica.replica_id());
    for (const v1::PeerError& peer : replica.peer_errors())
      broken.emplace(replica.replica_id(), peer.replica_id());
  }
  const size_t quorum = health.voters() / 2 + 1;
  health.set_may_fail(ComputeFailureTolerance(working, quorum, broken));
  if (health.may_fail() < ComputeFailureTolerance(working, quorum, {})) {
    health.add_troubles("broken connections between voters lower the failure tolerance");
  }
}

// What a leader knows of the replicas that were not asked, or do not answer.
void AddFollowers(const v1::ClusterMember& leader, const v1::ClusterStatus& status,
                  const std::vector<v1::ReplicaStatus>& replicas, v1::ClusterHealth& health) {
  std::set<uint64_t> working = {static_cast<uint64_t>(leader.replica_id())};
  for (const v1::ClusterFollower& follower : leader.followers()) {
    const double id = follower.replica_id();
    const v1::PeerProgress& progress = FindProgress(leader, id, replicas);
    const bool says_so_itself =
        std::any_of(status.members().begin(), status.members().end(),
                    [id](const v1::ClusterMember& member) { return member.replica_id() == id; });
    if (!follower.active()) {
      health.add_troubles(fmt::format(
          "replica {}: unreachable from leader {}; check its process, its host and the network", id,
          leader.replica_id()));
    } else if (const std::string& error = progress.snapshot_error(); !error.empty()) {
      health.add_troubles(fmt::format(
          "replica {}: cannot catch up, because the snapshot transfer from leader {} failed: {}",
          id, leader.replica_id(), error));
    } else if (!follower.lost_data()) {
      if (!std::ranges::contains(leader.voters(), id) || IsStalledOrFailed(id, replicas)) continue;
      if (progress.lagging()) {
        health.add_troubles(
            fmt::format("replica {}: does not acknowledge the entries of leader {} in time; check "
                        "its disk and the network",
                        id, leader.replica_id()));
      } else {
        working.insert(static_cast<uint64_t>(id));
      }
    } else if (!says_so_itself) {
      health.add_troubles(
          fmt::format("replica {}: lost acknowledged log entries according to leader {}; remove it "
                      "and add a replica with a new ID",
                      id, leader.replica_id()));
    }
  }
  health.set_leader_id(leader.replica_id());
  health.set_voters(static_cast<uint32_t>(leader.voters_size()));
  health.set_answering_voters(static_cast<uint32_t>(working.size()));
  AddTolerance(std::move(working), replicas, health);
}

}  // namespace

const v1::ClusterMember* FindLeader(const v1::ClusterStatus& status) {
  const v1::ClusterMember* leader = nullptr;
  for (const v1::ClusterMember& member : status.members()) {
    if (member.role() != "leader") continue;
    if (leader == nullptr || leader->term() < member.term()) leader = &member;
  }
  return leader;
}

std::vector<std::string> FindTroubles(const v1::ClusterStatus& status) {
  Troubles troubles;
  const v1::ClusterMember* const leader = FindLeader(status);
  for (const v1::ClusterMember& member : status.members()) {
    if (!member.error().empty()) continue;
    AddOwnTroubles(member, troubles);
    if (leader != nullptr) AddStranger(member, *leader, troubles);
  }
  for (const v1::ClusterDifference& difference : status.differences()) {
    troubles.push_back(difference.text() +
                       (difference.odd_replica_id() != 0 ? ": replace it" : ""));
  }
  return troubles;
}

v1::ClusterHealth HealthOf(const v1::ClusterStatus& status,
                           const std::vector<v1::ReplicaStatus>& replicas) {
  v1::ClusterHealth health;
  for (const v1::ClusterMember& member : status.members()) {
    if (!member.error().empty()) {
      health.add_troubles(fmt::format("{}: unreachable: {}", member.address(), member.error()));
    }
  }
  const v1::ClusterMember* const leader = FindLeader(status);
  if (leader == nullptr) {
    if (!AddAwaitedFounders(replicas, health)) AddMissingLeader(status, health);
  } else {
    AddFollowers(*leader, status, replicas, health);
  }
  for (std::string& trouble : FindTroubles(status)) health.add_troubles(std::move(trouble));
  AddWaitingUpgrade(replicas, health);
  AddStalls(replicas, health);
  AddSelfChecks(replicas, health);
  AddOverloads(replicas, health);
  AddExpiries(replicas, health);
  health.set_healthy(health.troubles().empty());
  if (!health.healthy()) AddPeerErrors(replicas, health);
  return health;
}

v1::ClusterHealth HealthOf(const ClusterSurvey& survey) {
  std::vector<ReplicaAnswer> answers = survey.answers;
  std::erase_if(answers, IsDenied);
  std::vector<v1::ReplicaStatus> replicas;
  for (const ReplicaAnswer& answer : answers) {
    if (answer.status.ok()) replicas.push_back(*answer.status);
  }
  v1::ClusterHealth health = HealthOf(Describe(answers), replicas);
  for (const ReplicaAnswer& answer : survey.answers) {
    if (!IsDenied(answer)) continue;
    health.add_troubles(
        fmt::format("{}: access denied; this command needs the role viewer or operator: {}",
                    answer.address, std::string(answer.status.status().message())));
  }
  for (const auto& [id, error] : survey.forwarding_errors) {
    if (health.leader_id() == 0) break;  // that is the cause
    health.add_troubles(
        fmt::format("replica {}: cannot forward writes to the leader: {}", id, error));
  }
  health.set_healthy(health.troubles().empty());
  return health;
}

bool IsDenied(const ReplicaAnswer& answer) {
  return absl::IsPermissionDenied(answer.status.status()) ||
         absl::IsUnauthenticated(answer.status.status());
}

std::string Format(const v1::ClusterHealth& health) {
  std::string text;
  for (const std::string& trouble : health.troubles()) text += trouble + "\n";
  for (const std::string& warning : health.warnings()) text += "warning: " + warning + "\n";
  if (health.leader_id() == 0) return text;
  return text + fmt::format(
                    "{}replica {} is the leader; {} of {} voters reachable, failure tolerance {}\n",
                    health.healthy() ? "healthy: " : "", health.leader_id(),
                    health.answering_voters(), health.voters(), health.may_fail());
}

}  // namespace blixard::rpc
