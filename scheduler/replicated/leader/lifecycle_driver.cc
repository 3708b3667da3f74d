#include "scheduler/replicated/leader/lifecycle_driver.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::scheduler {
namespace {

// A scan of all leases is O(nodes), so it runs only a few times per lease.
constexpr int kScansPerLease = 20;
constexpr int kMaxLeasesPerRequest = 1000;

std::chrono::milliseconds LeaseOf(const LifecycleTable& table) {
  return std::chrono::seconds(table.settings().lease_seconds());
}

}  // namespace

absl::StatusOr<std::chrono::seconds> LifecycleDriver::Heartbeat(absl::string_view node,
                                                                uint64_t incarnation, Time now,
                                                                raft::ReplicaId relay) {
  const std::lock_guard lock(mutex_);
  return planner_.applied().Read([&](const ClusterState& state,
                                     raft::LogIndex) -> absl::StatusOr<std::chrono::seconds> {
    const NodeId id = state.ledger().fleet().Find(node);
    if (id == kNoNode) return absl::NotFoundError(absl::StrCat("node \"", node, "\" not found"));
    if (absl::Status valid = lifecycle::CheckIncarnation(state.lifecycle(), id, incarnation);
        !valid.ok())
      return valid;
    leases_[id] = {.incarnation = incarnation, .renewed = now, .is_heard = true, .relay = relay};
    return std::chrono::seconds(state.lifecycle().settings().lease_seconds());
  });
}

void LifecycleDriver::OnRelay(raft::ReplicaId relay, Time now) {
  const std::lock_guard lock(mutex_);
  ExtendLeasesOfLostRelays(now);
  relays_[relay] = now;
}

// A lease that had run out while its relay still called says that the node itself has failed.
void LifecycleDriver::ExtendLeasesOfLostRelays(Time now) {
  std::erase_if(relays_, [&](const auto& entry) {
    const auto& [relay, last_call] = entry;
    if (now - last_call <= kRelayTimeout) return false;
    for (auto& [node, lease] : leases_) {
      if (lease.relay != relay) continue;
      lease.relay = raft::kNoReplica;
      if (last_call - lease.renewed <= length_) lease.granted_at = now;
    }
    return true;
  });
}

void LifecycleDriver::ExtendLeases(Time now) {
  const std::lock_guard lock(mutex_);
  granted_at_ = std::max(granted_at_, now);
  extended_at_ = now;
}

absl::StatusOr<std::optional<LifecycleDriver::Time>> LifecycleDriver::FindLastHeartbeat(
    absl::string_view node) {
  const std::lock_guard lock(mutex_);
  return planner_.applied().Read(
      [&](const ClusterState& state, raft::LogIndex) -> absl::StatusOr<std::optional<Time>> {
        const NodeId id = state.ledger().fleet().Find(node);
        if (id == kNoNode)
          return absl::NotFoundError(
              absl::StrCat("node \"", node.substr(0, kMaxNameBytes), "\" not found"));
        // Agents that were turned away need a heartbeat interval and a reconnect to be heard.
        if (extended_at_ && last_poll_ - *extended_at_ < length_ / 2) {
          return absl::AbortedError(
              "a replica is overloaded or was a moment ago, so heartbeats may not be arriving");
        }
        const auto lease = leases_.find(id);
        const bool is_heard = lease != leases_.end() && lease->second.is_heard &&
                              lease->second.incarnation == state.lifecycle().node(id).incarnation();
        return is_heard ? std::optional(lease->second.renewed) : std::nullopt;
      });
}

std::optional<std::string> LifecycleDriver::Poll(Time now) {
  const PlacementPlanner::ControllerStatus controllers = planner_.GetControllerStatus();
  const std::lock_guard lock(mutex_);
  ExtendLeasesOfLostRelays(now);
  stored::LifecycleRequest::Reconcile
      reconcile;  // on the stack, so that an idle poll does not allocate
  reconcile.set_term(controllers.term.value);
  planner_.applied().Read([&](const ClusterState& state, raft::LogIndex) {
    const std::chrono::milliseconds length = LeaseOf(state.lifecycle());
    // Silence proves nothing if this replica was not listening, or if the nodes still send at the
    // interval of a longer lease. Every node then gets a full lease.
    if (controllers.term != term_ || now - last_poll_ > length / 2 || length != length_) {
      granted_at_ = std::max(
          granted_at_,
          term_ == raft::Term{} || length >= length_ || leases_.empty() ? now : now + length_ / 2);
    }
    term_ = controllers.term;
    last_poll_ = now;
    log_time_ = std::max(controllers.now, state.time());
    if (term_ != raft::Term{} && IsFencingPaused(state)) fencing_paused_at_ = now;
    if (std::exchange(length_, length) == length && now < next_scan_) return;
    if (term_ == raft::Term{}) return leases_.clear();
    state.lifecycle().records().Scan(RecordKind::kNode, 0, [&](const stored::Record& record) {
      if (HasAgent(record.node()) && IsSilent(record, now) != record.node().silent()) {
        stored::LifecycleRequest::Reconcile::Lease& change = *reconcile.add_leases();
        change.set_node(static_cast<uint32_t>(record.id()));
        change.set_incarnation(record.node().incarnation());
        change.set_silent(!record.node().silent());
      }
      return reconcile.leases_size() < kMaxLeasesPerRequest;
    });
    next_scan_ = reconcile.leases().empty() ? now + length / kScansPerLease : now;
  });
  if (!controllers.has_work && reconcile.leases().empty()) return std::nullopt;
  stored::LifecycleRequest request;
  *request.mutable_reconcile() = std::move(reconcile);
  return request.SerializeAsString();
}

bool LifecycleDriver::IsFencingPaused(const ClusterState& state) const {
  return state.lifecycle().cluster().fencing_paused() ||
         HasMassFailure(state.ledger().fleet(), state.lifecycle(), log_time_.value);
}

// A granted lease keeps a node from becoming silent, but only a heartbeat ends its silence.
bool LifecycleDriver::IsSilent(const stored::Record& node, Time now) {
  Lease& lease = leases_[NodeId{static_cast<uint32_t>(node.id())}];
  if (lease.incarnation != node.node().incarnation())
    lease = {.incarnation = node.node().incarnation(), .renewed = now};
  if (node.node().silent()) return !lease.is_heard || now - lease.renewed > length_;
  return now - std::max({lease.renewed, lease.granted_at, granted_at_}) > length_;
}

std::optional<LifecycleDriver::FenceTarget> LifecycleDriver::NextToFence(Time now) {
  const std::lock_guard lock(mutex_);
  if (term_ == raft::Term{} || now - last_poll_ > length_ / 2) return std::nullopt;
  return planner_.applied().Read(
      [&](const ClusterState& state, raft::LogIndex) -> std::optional<FenceTarget> {
        const LifecycleTable& table = state.lifecycle();
        if (IsFencingPaused(state)) return std::nullopt;
        // The node that was tried longest ago goes first, so a failing command cannot starve the
        // others.
        auto best = leases_.end();
        for (const uint64_t id : table.index().silent) {
          const auto found = leases_.find(NodeId{static_cast<uint32_t>(id)});
          if (found == leases_.end()) continue;
          const auto& [node, lease] = *found;
          if (table.node(node).fencing_paused() ||
              IsEmptyInMaintenance(state.ledger().fleet(), table, node)) {
            found->second.exempt_at = now;
            continue;
          }
          const bool is_due = lease.incarnation == table.node(node).incarnation() &&
                              now >= lease.next_fence &&
                              now - std::max({lease.renewed, lease.granted_at, lease.exempt_at,
                                              granted_at_, fencing_paused_at_}) >
                                  2 * length_;
          if (is_due && (best == leases_.end() || lease.next_fence < best->second.next_fence))
            best = found;
        }
        if (best == leases_.end()) return std::nullopt;
        best->second.next_fence = now + length_;
        return FenceTarget{.node = std::string(state.ledger().fleet().name(best->first)),
                           .incarnation = best->second.incarnation};
      });
}

}  // namespace blixard::scheduler
