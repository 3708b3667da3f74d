// The commands on operations and on the cluster as a whole.

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/ownership.h"
#include "scheduler/replicated/lifecycle/controllers/controllers.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/plan_execution.h"

namespace blixard::scheduler::commands {

namespace {

// Locally administered unicast addresses. VMs without a prefix use 52, and libvirt's tap devices
// fe.
bool IsValidMacPrefix(uint32_t prefix) {
  const uint32_t first = prefix >> 8;
  return prefix == 0 || (first < 0xfe && first != 0x52 && (first & 3) == 2);
}

}  // namespace

Result ApplyPlan(Editor& editor) {
  return lifecycle::StartPlan(editor, editor.command().apply_plan());
}

Result CancelOperation(Editor& editor) {
  const Body::Cancel& cancel = editor.command().cancel();
  const uint64_t id = cancel.operation();
  const stored::Operation& operation = editor.table().operation(id);
  const bool is_own =
      operation.kind() == stored::Operation::PLACE && operation.tenant() == editor.request().tenant;
  if (!editor.table().Has(RecordKind::kOperation, id) || (cancel.as_tenant() && !is_own))
    return Refuse(OutcomeCode::kNotFound, "operation ", id, " not found");
  if (operation.state() == stored::Operation::CANCELLED) return {.id = id};
  if (IsFinished(operation))
    return Refuse(OutcomeCode::kUnsuitable, "operation ", id, " has already finished");
  if (editor.table().submission(id).vm() != 0) {
    return Refuse(OutcomeCode::kUnsuitable, "cancelling operation ", id,
                  " would delete the preempted VM \"", operation.subject(),
                  "\"; delete the VM if that is intended");
  }
  lifecycle::CancelOperation(editor, id);
  return {.id = id};
}

Result UpdateSettings(Editor& editor) {
  const stored::Settings& changes = editor.command().set_settings();
  constexpr uint32_t kDay = 86'400;
  stored::Settings all = editor.table().settings();
  all.MergeFrom(changes);
  const struct {
    absl::string_view name;
    uint32_t value, min, max;
  } ranges[] = {{"lease_seconds", all.lease_seconds(), 1, kDay},
                {"migrations_per_node", all.migrations_per_node(), 1, 1000},
                {"migrations_per_cluster", all.migrations_per_cluster(), 1, 10'000},
                {"migration_timeout_seconds", all.migration_timeout_seconds(), 1, kDay},
                {"recoveries_per_minute", all.recoveries_per_minute(), 1, 1'000'000},
                {"recovery_hold_seconds", all.recovery_hold_seconds(), 0, 7 * kDay},
                {"mass_failure_percent", all.mass_failure_percent(), 0, 100},
                {"restart_backoff_seconds", all.restart_backoff_seconds(), 1, kDay},
                {"host_settle_seconds", all.host_settle_seconds(), 0, kDay},
                {"guest_boot_seconds", all.guest_boot_seconds(), 0, kDay},
                {"max_pending", all.max_pending(), 0, 1'000'000},
                {"failover_reserve_percent", all.failover_reserve_percent(), 0,
                 Fleet::kMaxFailoverReservePercent},
                {"balancer_mode", static_cast<uint32_t>(all.balancer_mode()), 0,
                 stored::Settings::BalancerMode_MAX},
                {"load_interval_seconds", all.load_interval_seconds(), 1, 3600},
                {"load_threshold_percent", all.load_threshold_percent(), 10, 100},
                {"balancer_min_gain", all.balancer_min_gain(), 1, 100'000},
                {"balancer_rest_seconds", all.balancer_rest_seconds(), 1, 7 * kDay}};
  for (const auto& [name, value, min, max] : ranges) {
    if (value < min || value > max)
      return Refuse(OutcomeCode::kBadArgument, name, ": want ", min, " to ", max, ", got ", value);
  }
  if (!IsValidMacPrefix(all.mac_prefix())) {
    return Refuse(OutcomeCode::kBadArgument,
                  "the first byte of mac_prefix must end in 2, 6, a or e, and not be 52 or fe");
  }
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_settings()->MergeFrom(changes);
  if (changes.has_mac_prefix())
    cluster.set_mac_prefix_set_by(AuthorOf(editor, changes.mac_prefix() != 0));
  if (changes.has_failover_reserve_percent())
    cluster.set_failover_reserve_set_by(AuthorOf(editor, changes.failover_reserve_percent() != 0));
  editor.Put(cluster);
  return {};
}

Result ReleaseRestoredRequests(Editor& editor) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.set_released_through(cluster.generation_base());
  editor.Put(cluster);
  return {};
}

// Leases that were measured in another term are ignored.
Result Reconcile(Editor& editor) {
  const Body::Reconcile& reconcile = editor.command().reconcile();
  if (reconcile.has_replicas()) {
    stored::ClusterRecord cluster = editor.table().cluster();
    *cluster.mutable_replicas() = reconcile.replicas();
    editor.Put(cluster);
  }
  for (const Body::Reconcile::Lease& lease : reconcile.leases()) {
    if (reconcile.term() != editor.controller_state().term.value || editor.IsFull()) break;
    lifecycle::UpdateLease(editor, lease);
  }
  for (const Body::Reconcile::QuorumWait& wait : reconcile.quorum_waits()) {
    stored::NodeRecord record = editor.table().node(NodeId{wait.node()});
    record.set_quorum_wait(wait.reason());
    if (HasAgent(record) && !editor.IsFull()) editor.Put(NodeId{wait.node()}, record);
  }
  lifecycle::Reconcile(editor);
  return {};
}

}  // namespace blixard::scheduler::commands
