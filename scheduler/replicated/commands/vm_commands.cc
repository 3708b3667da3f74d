// The commands that start, stop and migrate a VM, or set its options.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/lifecycle/admission.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/nodes.h"
#include "scheduler/replicated/lifecycle/pending_requests.h"
#include "scheduler/replicated/lifecycle/progress.h"
#include "scheduler/replicated/lifecycle/recovery.h"
#include "scheduler/replicated/lifecycle/restarts.h"
#include "scheduler/replicated/lifecycle/units.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::commands {
namespace {

using lifecycle::Blocker;
using lifecycle::Presently;
using lifecycle::Unit;

VmKey KeyOfRequest(const Editor& editor) {
  return {editor.request().tenant, editor.request().name};
}

Result RefuseUnplacedVm(const Editor& editor) {
  const bool is_pending = editor.table().FindPending(KeyOfRequest(editor)) != 0;
  return Refuse(is_pending ? OutcomeCode::kUnsuitable : OutcomeCode::kNotFound, "VM \"",
                editor.request().name, is_pending ? "\" is pending" : "\" not found");
}

// The VMs of a gang share their options and their desired state.
Result ChangePendingVm(Editor& editor, absl::FunctionRef<void(stored::Submission&)> change) {
  const uint64_t id = editor.table().FindPending(KeyOfRequest(editor));
  if (id == 0 || editor.table().operation(id).total() > 1) return RefuseUnplacedVm(editor);
  stored::Submission request = editor.table().submission(id);
  change(request);
  // Its victims may no longer rank below it.
  if (request.options().priority() < editor.table().submission(id).options().priority())
    lifecycle::EndPreemption(editor, id);
  editor.Put(id, request);
  editor.caches().Requeue(id);
  return {};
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
  if (HasAgent(node) && !lifecycle::IsDown(editor.table(), guest.record) &&
      lifecycle::FindStrayCopy(editor.table(), guest.id()) != target) {
    return Refuse(OutcomeCode::kUnsuitable, failure, "the node's agent does not report it");
  }
  const bool is_stopped = guest.record.observed() == stored::VM_STOPPED;
  if (FollowGuest(editor, guest, target, is_stopped ? Presently::kDown : Presently::kRunning))
    return {};
  return Refuse(OutcomeCode::kUnsuitable, failure,
                "the node lacks its NUMA cells, GPUs or extended resources");
}

}  // namespace

Result SetVmState(Editor& editor) {
  const bool stops = editor.command().set_stopped();
  std::optional<Guest> guest = editor.FindGuest(KeyOfRequest(editor));
  if (!guest) {
    return ChangePendingVm(editor, [&](stored::Submission& request) {
      request.set_stopped(stops);
      if (stops) request.clear_groups();  // a VM that was stopped on purpose uses no budget
    });
  }
  stored::VmRecord& record = guest->record;
  // Starting a failed VM skips its backoff.
  if (record.stopped() == stops && record.observed() != stored::VM_FAILED) return {};
  // An agent cancels a transfer quickly. Aborting one member would split an affinity group.
  if (stops && IsMigrating(record) && !record.migration().follows_unit() &&
      HasAgent(editor.table().node(guest->vm.node)))
    AbortMigration(editor, *guest, "the VM was stopped");
  record.set_stopped(stops);
  if (!IsMigrating(record) && record.preempted_by() == 0) {
    record.clear_failures();
    record.clear_message();
    lifecycle::Reassign(
        lifecycle::IsDown(editor.table(), record) ? Presently::kDown : Presently::kUnknown, record);
  }
  editor.Put(*guest);
  return {};
}

Result SetVmOptions(Editor& editor) {
  const stored::VmOptions& options = editor.command().set_options();
  std::optional<Guest> guest = editor.FindGuest(KeyOfRequest(editor));
  if (!guest && editor.table().FindPending(KeyOfRequest(editor)) == 0)
    return RefuseUnplacedVm(editor);
  if (!options.template_name().empty())
    return Refuse(OutcomeCode::kBadArgument, "the template of a VM cannot change");
  if (Result allowed = CheckPriority(editor, options.priority());
      options.has_priority() && !allowed.ok())
    return allowed;
  if (!guest) {
    return ChangePendingVm(editor, [&](stored::Submission& request) {
      request.mutable_options()->MergeFrom(options);
    });
  }
  stored::VmRecord& record = guest->record;
  if (options.pinned() && (record.has_migration() || record.preempted_by() != 0)) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot pin VM \"", record.name(),
                  "\" while it is being migrated or preempted");
  }
  record.mutable_options()->MergeFrom(options);
  editor.Put(*guest);
  if (options.restart_without_fence() && editor.index().silent.contains(record.node()))
    StartRecovery(editor, guest->vm.node);
  return {};
}

Result MigrateVm(Editor& editor) {
  const std::optional<Guest> found = editor.FindGuest(KeyOfRequest(editor));
  if (!found) return RefuseUnplacedVm(editor);
  const Guest& guest = *found;
  const Body::Migrate& request = editor.command().migrate();
  const NodeId target = editor.fleet().Find(request.target());
  if (target == kNoNode && (!request.target().empty() || request.already_done())) {
    return Refuse(OutcomeCode::kNotFound, "node \"", request.target().substr(0, kMaxNameBytes),
                  "\" not found");
  }
  if (request.already_done())
    return target == guest.vm.node ? Result{} : RecordMigration(editor, guest, target);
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

Result ConfirmStep(Editor& editor) {
  std::optional<Guest> guest = editor.FindGuest(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  return Confirm(editor, *std::move(guest), editor.command().confirm());
}

}  // namespace blixard::scheduler::commands
