#include "scheduler/replicated/lifecycle/vm_requests.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/policies.h"
#include "scheduler/replicated/lifecycle/recovery.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Records that the guest is on `node`, regardless of capacity and rules. Returns false if the node
// lacks the VM's NUMA cells, GPUs or extended resources.
bool FollowGuest(Editor& editor, Guest& guest, NodeId node, Presently state) {
  const Demand demand = ClaimOf(editor, guest).demand;
  if (!editor.fleet().CanAdopt(node, demand)) return false;
  Holding holding = PickParts(editor.fleet().parts(Fleet::RowOf(node)), demand);
  holding.node = node;
  Rehome(editor, guest, holding,
         IsDown(editor.table(), guest.record) ? Copy::kDown : Copy::kMayRun);
  Reassign(state, guest.record);
  editor.Put(guest);
  stored::NodeRecord record = editor.table().node(node);
  const auto unknown =
      std::find(record.unknown_vms().begin(), record.unknown_vms().end(), guest.id());
  if (unknown == record.unknown_vms().end()) return true;
  record.mutable_unknown_vms()->erase(unknown);
  editor.Put(node, record);
  return true;
}

Result RecordMigration(Editor& editor, Guest guest, NodeId target) {
  const std::string failure = absl::StrCat("cannot record VM \"", guest.record.name(), "\" on ",
                                           editor.Describe(target), ": ");
  if (guest.record.has_migration()) {
    if (NodeId{guest.record.migration().target()} == target)
      return ConfirmMigration(editor, std::move(guest), {});
    return Refuse(OutcomeCode::kUnsuitable, failure, "it is migrating to another node");
  }
  const stored::NodeRecord& node = editor.table().node(target);
  if (node.fenced()) return Refuse(OutcomeCode::kUnsuitable, failure, "the node is fenced");
  // Otherwise a wrong record would make the agent start a second copy.
  if (HasAgent(node) && !IsDown(editor.table(), guest.record) &&
      FindStrayCopy(editor.table(), guest.id()) != target) {
    return Refuse(OutcomeCode::kUnsuitable, failure, "the node's agent does not report it");
  }
  const bool is_stopped = guest.record.observed() == stored::VM_STOPPED;
  if (FollowGuest(editor, guest, target, is_stopped ? Presently::kDown : Presently::kRunning))
    return {};
  return Refuse(OutcomeCode::kUnsuitable, failure,
                "the node lacks its NUMA cells, GPUs or extended resources");
}

}  // namespace

Result SetDesiredState(Editor& editor, Guest guest, stored::VmState desired) {
  stored::VmRecord& record = guest.record;
  const bool stops = desired == stored::VM_STOPPED;
  // Starting a failed VM skips its backoff.
  if (record.stopped() == stops && record.observed() != stored::VM_FAILED) return {};
  record.set_stopped(stops);
  if (!IsMigrating(record) && record.preempted_by() == 0) {
    record.clear_failures();
    record.clear_message();
    Reassign(IsDown(editor.table(), record) ? Presently::kDown : Presently::kUnknown, record);
  }
  editor.Put(guest);
  return {};
}

Result SetOptions(Editor& editor, Guest guest, const stored::VmOptions& options) {
  if (!options.template_name().empty())
    return Refuse(OutcomeCode::kBadArgument, "the template of a VM cannot change");
  if (Result allowed = CheckPriority(editor, options); options.has_priority() && !allowed.ok())
    return allowed;
  if (options.pinned() && (guest.record.has_migration() || guest.record.preempted_by() != 0)) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot pin VM \"", guest.record.name(),
                  "\" while it is being migrated or preempted");
  }
  guest.record.mutable_options()->MergeFrom(options);
  editor.Put(guest);
  if (options.restart_without_fence() && editor.index().silent.contains(guest.record.node()))
    StartRecovery(editor, guest.vm.node);
  return {};
}

Result Migrate(Editor& editor, Guest guest, const stored::LifecycleRequest::Migrate& request) {
  const NodeId target = editor.fleet().Find(request.target());
  if (target == kNoNode && (!request.target().empty() || request.already_done())) {
    return Refuse(OutcomeCode::kNotFound, "node \"", request.target().substr(0, kMaxNameBytes),
                  "\" not found");
  }
  if (request.already_done())
    return target == guest.vm.node ? Result{} : RecordMigration(editor, std::move(guest), target);
  if (target == guest.vm.node) {
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", guest.record.name(), "\" is already on ",
                  editor.Describe(target));
  }
  if (Result limit = CheckOperationLimit(editor); !limit.ok()) return limit;
  Unit unit = PlanMove(editor, guest, target);
  if (const std::optional<Blocker>& why = unit.blocker) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot migrate VM \"", why->vm, "\"",
                  why->vm == guest.record.name() ? "" : ", which affinity ties to it", ": ",
                  why->reason);
  }
  stored::Operation operation =
      NewOperation(editor, stored::Operation::MIGRATE, guest.record.name());
  operation.set_tenant(guest.record.tenant());
  operation.set_total(static_cast<uint32_t>(unit.movers.size()));
  const uint64_t id = editor.NextId();
  editor.Put(id, operation);
  QueueMigrations(editor, id, std::move(unit));
  return {.id = id};
}

Result Confirm(Editor& editor, Guest guest, const stored::LifecycleRequest::Confirm& confirm) {
  stored::VmRecord& record = guest.record;
  const uint64_t generation = GenerationOf(editor.table(), record);
  if (confirm.generation() != 0 && confirm.generation() != generation) {
    return Refuse(OutcomeCode::kUnsuitable, "generation ", confirm.generation(), " of VM \"",
                  record.name(), "\" is stale; the current one is ", generation);
  }
  const bool is_starting = record.observed() == stored::VM_STARTING;
  const bool is_stopping = record.observed() == stored::VM_STOPPING ||
                           (IsAtRest(record) && !IsConfirmedDown(editor.table(), record));
  if (IsMigrating(record) ||
      (record.has_migration() && (confirm.failed() || !(is_starting || is_stopping)))) {
    return ConfirmMigration(editor, std::move(guest), confirm);
  }
  if (HasAgent(editor.table().node(guest.vm.node)) && !confirm.force()) {
    return Refuse(OutcomeCode::kUnsuitable, editor.Describe(guest.vm.node),
                  " has an agent, which reports the state of its VMs");
  }
  if (!is_starting && !is_stopping) {
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", record.name(),
                  "\" is not starting, stopping or migrating");
  }
  const stored::VmState reached = is_starting ? stored::VM_RUNNING : stored::VM_STOPPED;
  SetMessage(confirm.message(), record);
  ApplyReport(editor.table(), editor.now(), confirm.failed() ? stored::VM_FAILED : reached, record);
  editor.Put(guest);
  return {};
}

void RestartFailedVms(Editor& editor) {
  const LifecycleTable& table = editor.table();
  if (table.is_restoring()) return;
  const IdIndex<uint64_t>& restarts = editor.index().restarts_by_time;
  for (auto next = restarts.begin(); next != restarts.end() && !editor.IsFull();) {
    const auto [time, id] = *next++;  // a restart erases only its own entry
    if (time > editor.now()) return editor.WakeAt(time);
    const stored::VmRecord& record = table.vm(id);
    const NodeId stray = FindStrayCopy(table, id);
    if (IsMigrating(record) ||
        (stray == kNoNode && editor.fleet().is_unavailable(NodeId{record.node()})))
      continue;
    Guest guest = editor.GuestWithRecord(id);
    if (stray == kNoNode) {
      Reassign(Presently::kDown, guest.record);
      editor.Put(guest);
    } else if (stray != guest.vm.node && !record.has_migration() && IsDown(table, record)) {
      FollowGuest(editor, guest, stray, Presently::kRunning);
    }
  }
}

}  // namespace blixard::scheduler::lifecycle
