// The commands on operations and on the cluster as a whole.

#include <algorithm>
#include <cstdint>

#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/ownership.h"
#include "scheduler/replicated/lifecycle/controllers/controllers.h"
#include "scheduler/replicated/lifecycle/controllers/identities.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/plan_execution.h"
#include "scheduler/replicated/lifecycle/controllers/protection.h"
#include "scheduler/replicated/lifecycle/controllers/rewind_hold.h"
#include "scheduler/replicated/store/settings_limits.h"

namespace blixard::scheduler::commands {

namespace {

void MarkOverload(Editor& editor, const Body::Reconcile::Overload& overload) {
  const NodeId node{overload.node()};
  if (!editor.fleet().Contains(node) ||
      static_cast<uint64_t>(editor.fleet().room(Fleet::RowOf(node)).registration) !=
          overload.registration())
    return;
  stored::NodeRecord record = editor.table().node(node);
  record.set_overload(overload.reason());
  editor.Put(node, record);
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
  if (Result allowed = lifecycle::CheckUnprotected({operation.tenant(), operation.subject()},
                                                   editor.table().submission(id).options());
      !allowed.ok())
    return allowed;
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
  stored::Settings all = editor.table().settings();
  all.MergeFrom(changes);
  if (const auto problems = FindInvalidSettings(all); !problems.empty())
    return Refuse(OutcomeCode::kBadArgument, problems.front());
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_settings()->MergeFrom(changes);
  const uint32_t former_lease = editor.table().settings().lease_seconds();
  if (all.lease_seconds() < former_lease && editor.index().agents > 0)
    cluster.set_former_lease_seconds(std::max(cluster.former_lease_seconds(), former_lease));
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

void FinishLeaseChange(Editor& editor, const Body::Reconcile::LeaseChange& change) {
  stored::ClusterRecord cluster = editor.table().cluster();
  if (change.former_seconds() != cluster.former_lease_seconds() ||
      change.seconds() != editor.table().settings().lease_seconds())
    return;
  cluster.clear_former_lease_seconds();
  editor.Put(cluster);
}

// Leases and overloads that were measured in another term are ignored.
Result Reconcile(Editor& editor) {
  const Body::Reconcile& reconcile = editor.command().reconcile();
  if (editor.index().agents > 0) lifecycle::EnsureOwner(editor);
  lifecycle::EndAgentWait(editor);
  if (reconcile.has_replicas()) {
    stored::ClusterRecord cluster = editor.table().cluster();
    *cluster.mutable_replicas() = reconcile.replicas();
    editor.Put(cluster);
  }
  if (reconcile.has_finished_lease_change() &&
      reconcile.term() == editor.controller_state().term.value)
    FinishLeaseChange(editor, reconcile.finished_lease_change());
  for (const Body::Reconcile::Lease& lease : reconcile.leases()) {
    if (reconcile.term() != editor.controller_state().term.value || editor.IsFull()) break;
    lifecycle::UpdateLease(editor, lease);
  }
  for (const Body::Reconcile::QuorumWait& wait : reconcile.quorum_waits()) {
    stored::NodeRecord record = editor.table().node(NodeId{wait.node()});
    record.set_quorum_wait(wait.reason());
    record.set_replica(wait.replica());
    if (HasAgent(record) && !editor.IsFull()) editor.Put(NodeId{wait.node()}, record);
  }
  for (const Body::Reconcile::Overload& overload : reconcile.overloads()) {
    if (reconcile.term() != editor.controller_state().term.value || editor.IsFull()) break;
    MarkOverload(editor, overload);
  }
  lifecycle::Reconcile(editor);
  return {};
}

}  // namespace blixard::scheduler::commands
