#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr char kUnknownHealth[] = "the leader is stalled or changing";

// The other hosts of replicas that take no VMs, by replica.
std::multimap<absl::string_view, NodeId> ListIdleReplicaHosts(const Fleet& fleet, NodeId own) {
  std::multimap<absl::string_view, NodeId> hosts;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (!fleet.room(row).cordoned || node == own || !fleet.Contains(node)) continue;
    if (const auto replica = ReplicaOn(fleet, node)) hosts.emplace(*replica, node);
  }
  return hosts;
}

// The leader misses the replica of such a host only after an election timeout.
bool WasPoweredOff(const stored::NodeRecord& node) {
  return node.fenced() && node.fenced_incarnation() == node.incarnation();
}

std::string DescribeWrongLabel(absl::string_view id) {
  return absl::StrCat("its label ", kReplicaLabel, "=", id,
                      " is not the ID of a replica; correct or remove it");
}

}  // namespace

std::string FindReplicaProblem(const Replicas& replicas, absl::string_view id) {
  if (replicas.empty()) return kUnknownHealth;
  const auto found = std::ranges::find(replicas, id, &ReplicaHealth::id);
  if (found == replicas.end() || !found->is_voter) return "";
  if (!found->is_reachable) return absl::StrCat("replica ", id, " is unreachable");
  if (!found->is_up_to_date) return absl::StrCat("replica ", id, " is behind");
  if (found->not_ready.empty()) return "";
  return absl::StrCat("replica ", id, " is not ready (", found->not_ready, ")");
}

std::string CheckQuorumToFence(const Fleet& fleet, const LifecycleTable& table,
                               const Replicas& replicas, NodeId node) {
  const std::optional<absl::string_view> id = ReplicaOn(fleet, node);
  if (!id) return "";
  if (replicas.empty()) return kUnknownHealth;
  const auto own = std::ranges::find(replicas, *id, &ReplicaHealth::id);
  if (own != replicas.end() && !(own->is_voter && own->is_reachable)) return "";
  std::map<absl::string_view, std::string> doomed;
  for (const auto& [replica, host] : ListIdleReplicaHosts(fleet, node)) {
    const stored::NodeRecord& record = table.node(host);
    if (!record.in_maintenance() && !WasPoweredOff(record)) continue;
    doomed[replica] = absl::StrCat("the host of replica ", replica,
                                   record.in_maintenance() ? " is in maintenance" : " is fenced");
  }
  // Without the leader, the others need their own links for an election.
  for (const ReplicaHealth& other : replicas) {
    if (own == replicas.begin() && other.has_broken_link)
      doomed.emplace(other.id, absl::StrCat("replica ", other.id, " cannot reach another voter"));
  }
  int remaining = own == replicas.end() ? -1 : 0;  // a mistyped label may stand for any voter
  std::string cause = "there are fewer than three voters";
  for (const ReplicaHealth& other : replicas) {
    if (!other.is_voter || other.id == *id) continue;
    const std::string problem =
        doomed.contains(other.id) ? doomed[other.id] : FindReplicaProblem(replicas, other.id);
    remaining += problem.empty();
    if (!problem.empty()) cause = problem;
  }
  if (2 * remaining > std::ranges::count_if(replicas, &ReplicaHealth::is_voter)) return "";
  if (own == replicas.end()) return DescribeWrongLabel(*id);
  return absl::StrCat("it hosts replica ", *id, ", and ", cause);
}

std::string CheckOtherReplicaHosts(const Fleet& fleet, const LifecycleTable& table, NodeId node) {
  if (!ReplicaOn(fleet, node)) return "";
  for (const auto& [replica, host] : ListIdleReplicaHosts(fleet, node)) {
    const stored::NodeRecord& record = table.node(host);
    // Its fence command may be running already.
    const bool has_failed =
        WasPoweredOff(record) || (record.silent() && !IsEmptyInMaintenance(fleet, table, host));
    if (!record.in_maintenance() && !has_failed) continue;
    return absl::StrCat(
        "it hosts a replica, and so does node \"", fleet.name(host), "\", which ",
        record.in_maintenance()
            ? "is still in maintenance; uncordon that once it is ready"
            : "has failed; repair that, or replace its replica and remove its label");
  }
  return "";
}

HostWait CheckQuorumToHandOver(const Replicas& replicas, absl::string_view id) {
  const std::string unhealthy = "it hosts a replica, and the cluster is not healthy: ";
  if (replicas.empty()) return {.reason = unhealthy + kUnknownHealth, .is_passing = true};
  if (!std::ranges::contains(replicas, id, &ReplicaHealth::id)) return {DescribeWrongLabel(id)};
  for (const ReplicaHealth& each : replicas) {
    const std::string problem = FindReplicaProblem(replicas, each.id);
    if (!problem.empty()) return {.reason = unhealthy + problem, .is_passing = true};
  }
  if (std::ranges::count_if(replicas, &ReplicaHealth::is_voter) >= 3) return {};
  return {unhealthy + "it has fewer than three voters, so it cannot spare one"};
}

}  // namespace blixard::scheduler::lifecycle
