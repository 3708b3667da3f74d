// The commands that start, stop and migrate a VM, or set its options.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/ownership.h"
#include "scheduler/replicated/lifecycle/controllers/identities.h"
#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/pending_requests.h"
#include "scheduler/replicated/lifecycle/controllers/protection.h"
#include "scheduler/replicated/lifecycle/controllers/restarts.h"
#include "scheduler/replicated/lifecycle/controllers/submission.h"
#include "scheduler/replicated/lifecycle/controllers/unknown_guests.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/host_fit.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"

namespace blixard::scheduler::commands {
namespace {

using lifecycle::Blocker;
using lifecycle::MoveGroup;
using lifecycle::PowerState;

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
  if (Result allowed = lifecycle::CheckProtectedMayWait(request); !allowed.ok()) return allowed;
  // Its victims may no longer rank below it.
  if (request.options().priority() < editor.table().submission(id).options().priority())
    lifecycle::EndPreemption(editor, id);
  editor.Put(id, request);
  editor.controller_state().Requeue(id);
  return {};
}

Result CheckUnblocked(const stored::VmRecord& vm) {
  if (vm.parked() && !vm.has_migration()) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot start VM \"", vm.name(),
                  "\" while its node is in maintenance; uncordon the node, or migrate the VM");
  }
  if (!IsBlocked(vm)) return {};
  return Refuse(OutcomeCode::kUnsuitable, "cannot start VM \"", vm.name(),
                "\": ", lifecycle::ExplainBlock(vm));
}

Result CheckReachesDisks(const Editor& editor, const PlacedVmRecord& guest) {
  const std::optional<stored::Disks> disks = editor.FindDisks(guest);
  const std::string why =
      disks ? lifecycle::ExplainUnreachedDisks(editor.fleet(), guest.vm.node, *disks) : "";
  if (why.empty()) return {};
  return Refuse(OutcomeCode::kUnsuitable, "cannot start VM \"", guest.record.name(), "\": ", why);
}

// Issues the order for a desired state that a client has asked for.
void Reorder(Editor& editor, PlacedVmRecord& guest) {
  stored::VmRecord& record = guest.record;
  record.clear_warning();
  record.clear_killed();
  record.clear_presumed_ended();
  // A parked VM keeps its order to stop. Its host may be off, and could not confirm a new one.
  if (record.parked() && lifecycle::IsAtRest(record)) {
    record.clear_restarting();
  } else if (!IsMigrating(record) && record.preempted_by() == 0) {
    record.clear_failures();
    record.clear_message();
    lifecycle::Reassign(
        lifecycle::IsDown(editor.table(), record) ? PowerState::kDown : PowerState::kUnknown,
        record);
  }
  editor.Put(guest);
}

// For a start of a VM that should run already.
Result KeepRunning(Editor& editor, PlacedVmRecord& guest) {
  stored::VmRecord& record = guest.record;
  if (!record.status().departure().empty() || record.parked()) {
    if (Result allowed = CheckUnblocked(record); !allowed.ok()) return allowed;
  }
  const bool resumes = IsPaused(record) && !IsMigrating(record);
  if (!resumes && record.warning().empty()) return {};
  record.clear_warning();
  if (resumes) lifecycle::Reassign(PowerState::kRunning, record);
  record.set_resumes(resumes);
  editor.Put(guest);
  return {};
}

// An explicit start ends the doubt whether the VM has run since the backup, once no host has a
// trace of it. Returns whether it has.
bool EndDoubtOfFirstRun(const Editor& editor, PlacedVmRecord& guest) {
  if (!lifecycle::IsFirstRunInDoubt(guest.record) || !lifecycle::HaveAllHostsReported(editor) ||
      lifecycle::FindStrayCopy(editor.table(), guest.id()) != kNoNode)
    return false;
  guest.record.clear_status();
  guest.record.clear_unblocked();
  return true;
}

bool IsKnownToReachDisks(const Editor& editor, const PlacedVmRecord& guest, NodeId node) {
  const std::optional<stored::Disks> disks = editor.FindDisks(guest);
  return disks && lifecycle::FindDiskReach(editor.table(), editor.fleet(), node, *disks) ==
                      lifecycle::DiskReach::kKnown;
}

// An operator decides the state of an unconfirmed VM only once it is known where its guest is.
Result CheckGuestIsFound(const Editor& editor, const PlacedVmRecord& guest) {
  using lifecycle::Finding;
  if (!IsUnconfirmed(guest.record)) return {};
  const auto [found, node] = lifecycle::FindGuest(editor.table(), guest.id());
  // The recorded node might boot an outdated copy of the disks.
  const bool may_have_other_disks =
      found == Finding::kStoppedElsewhere && !IsKnownToReachDisks(editor, guest, node);
  const bool is_open = editor.table().is_restoring() || found == Finding::kUnreported ||
                       found == Finding::kRunningElsewhere || found == Finding::kSeveralCopies ||
                       may_have_other_disks;
  if (!is_open || found == Finding::kRunning) return {};
  return Refuse(OutcomeCode::kUnsuitable, "VM \"", guest.record.name(), "\" is unconfirmed: ",
                lifecycle::ExplainUnconfirmed(editor.table(), editor.fleet(), guest.id()));
}

Result SetUnconfirmedState(Editor& editor, PlacedVmRecord& guest) {
  stored::VmRecord& record = guest.record;
  if (Result found = CheckGuestIsFound(editor, guest); !found.ok()) return found;
  record.set_stopped(editor.command().set_stopped());
  if (!record.stopped() &&
      (record.parked() || !lifecycle::IsFoundRunning(editor.table(), record))) {
    if (Result allowed = CheckUnblocked(record); !allowed.ok()) return allowed;
    if (Result reached = CheckReachesDisks(editor, guest); !reached.ok()) return reached;
  }
  lifecycle::ConfirmRecord(editor.table(), record);
  editor.Put(guest);
  return {};
}

Result CheckHost(const Editor& editor, const PlacedVmRecord& changed,
                 const lifecycle::HostNeeds& needs) {
  const std::string lack = lifecycle::FindLack(editor.table(), changed.vm.node, needs);
  if (lack.empty()) return {};
  return Refuse(OutcomeCode::kUnsuitable, "VM \"", changed.record.name(), "\" is on ",
                editor.Describe(changed.vm.node), ", which ", lack);
}

// An agent migrates only the memory of a running guest. An owner may copy its disks as well.
Result CheckLocalDisks(const Editor& editor, const PlacedVmRecord& guest, NodeId target) {
  const Body::Migrate& request = editor.command().migrate();
  if (!lifecycle::HasLocalDisks(editor.table(), editor.fleet(), guest.ref()) ||
      target == guest.vm.node)
    return {};
  const auto refuse = [&](absl::string_view why) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot migrate VM \"", guest.record.name(), "\": ",
                  lifecycle::ExplainLocalDisks(editor.fleet(), editor.table().disks(guest.id())),
                  "; ", why);
  };
  if (!request.disks_moved() || target == kNoNode)
    return refuse("move them, and then name their node with --to and --disks-moved");
  const bool has_agent =
      HasAgent(editor.table().node(guest.vm.node)) || HasAgent(editor.table().node(target));
  if (request.already_done() || !has_agent || lifecycle::IsDown(editor.table(), guest.record))
    return {};
  return refuse("stop it before they are moved");
}

Result RecordMigration(Editor& editor, PlacedVmRecord guest, NodeId target) {
  const std::string failure = absl::StrCat("cannot record VM \"", guest.record.name(), "\" on ",
                                           editor.Describe(target), ": ");
  if (guest.record.has_migration()) {
    if (NodeId{guest.record.migration().target()} == target)
      return ConfirmMigration(editor, std::move(guest), {});
    return Refuse(OutcomeCode::kUnsuitable, failure, "it is migrating to another node");
  }
  const stored::NodeRecord& node = editor.table().node(target);
  if (node.fenced()) return Refuse(OutcomeCode::kUnsuitable, failure, "the node is fenced");
  // A guest that is superseded is killed, so the VM's own must not give way to a namesake.
  if (const std::string foreign =
          lifecycle::DescribeForeignGuest(editor.table(), target, guest.id());
      !foreign.empty()) {
    return Refuse(OutcomeCode::kUnsuitable, failure, "the node ", foreign,
                  "; see blixardctl cluster owner --help");
  }
  // Otherwise a wrong record would make the agent start a second copy.
  if (HasAgent(node) && !lifecycle::IsDown(editor.table(), guest.record) &&
      lifecycle::FindStrayCopy(editor.table(), guest.id()) != target) {
    return Refuse(OutcomeCode::kUnsuitable, failure, "the node's agent does not report it");
  }
  const bool is_stopped = guest.record.observed() == stored::VM_STOPPED;
  if (FollowGuest(editor, guest, target, is_stopped ? PowerState::kDown : PowerState::kRunning))
    return {};
  return Refuse(OutcomeCode::kUnsuitable, failure,
                "the node lacks its NUMA cells, GPUs or extended resources");
}

}  // namespace

Result SetVmState(Editor& editor) {
  const bool stops = editor.command().set_stopped();
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) {
    return ChangePendingVm(editor,
                           [&](stored::Submission& request) { request.set_stopped(stops); });
  }
  stored::VmRecord& record = guest->record;
  const bool was_in_doubt = !stops && EndDoubtOfFirstRun(editor, *guest);
  if (IsUnconfirmed(record)) return SetUnconfirmedState(editor, *guest);
  if (stops && record.presumed_ended()) {
    record.clear_presumed_ended();
    editor.Put(*guest);
  }
  // Starting a failed VM skips its backoff.
  if (record.stopped() == stops && record.observed() != stored::VM_FAILED && !was_in_doubt)
    return stops ? Result{} : KeepRunning(editor, *guest);
  if (Result allowed = stops ? Result{} : CheckUnblocked(record); !allowed.ok()) return allowed;
  if (Result reached = stops ? Result{} : CheckReachesDisks(editor, *guest); !reached.ok())
    return reached;
  // An agent cancels a transfer quickly. Aborting one member would split an affinity group.
  if (stops && IsMigrating(record) && !record.migration().follows_unit() &&
      HasAgent(editor.table().node(guest->vm.node)))
    AbortMigration(editor, *guest, "the VM was stopped");
  record.set_stopped(stops);
  // The guest has been asked to shut down, which cannot be taken back, so the start waits for that.
  record.set_restarting(!stops && record.observed() == stored::VM_STOPPING &&
                        !IsMigrating(record) && record.preempted_by() == 0 &&
                        HasHostStatus(editor.table(), guest->vm.node) && !record.parked());
  Reorder(editor, *guest);
  return {};
}

Result RestartVm(Editor& editor) {
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  stored::VmRecord& record = guest->record;
  if (IsMigrating(record) || record.migration().restarts() || record.preempted_by() != 0) {
    return lifecycle::RefuseForNow("cannot restart VM \"", record.name(),
                                   "\" while it is being migrated or preempted");
  }
  if (Result found = CheckGuestIsFound(editor, *guest); !found.ok()) return found;
  EndDoubtOfFirstRun(editor, *guest);
  if (Result allowed = CheckUnblocked(record); !allowed.ok()) return allowed;
  if (HasAgent(editor.table().node(guest->vm.node)) && record.options().template_name().empty())
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", record.name(),
                  "\" has no template, so its node's agent does not manage it");
  // A healthy guest must not be stopped for a start that would fail.
  if (Result fits = CheckHost(editor, *guest, lifecycle::NeedsToRestart(record)); !fits.ok())
    return fits;
  if (Result reached = CheckReachesDisks(editor, *guest); !reached.ok()) return reached;
  if (record.restarting()) return {};
  record.clear_stopped();
  record.clear_unconfirmed();
  record.set_restarting(true);
  Reorder(editor, *guest);
  return {};
}

Result SetGuestOptions(Editor& editor) {
  const stored::GuestConfig& options = editor.command().set_guest_options();
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) {
    return ChangePendingVm(editor, [&](stored::Submission& request) {
      request.mutable_config()->MergeFrom(options);
      RecordAuthors(editor, options, request);
    });
  }
  if (options.restart_policy() != stored::GuestConfig::ALWAYS) {
    Result fits = CheckHost(editor, *guest, {.capabilities = stored::HostRecord::RESTART_POLICY});
    if (!fits.ok()) return fits;
  }
  guest->record.mutable_config()->MergeFrom(options);
  RecordAuthors(editor, options, guest->record);
  editor.Put(*guest);
  return {};
}

Result SetVmTemplate(Editor& editor) {
  const std::string& name = editor.command().set_template();
  if (!IsValidName(name))
    return Refuse(OutcomeCode::kBadArgument,
                  ValidateName({.field = "template", .value = name}).message());
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  stored::VmRecord& record = guest->record;
  if (record.options().template_name() == name) return {};
  if (!record.options().template_name().empty())
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", record.name(), "\" has a template already");
  if (!record.stopped() || record.observed() != stored::VM_STOPPED || record.has_migration()) {
    return Refuse(
        OutcomeCode::kUnsuitable, "VM \"", record.name(),
        "\" is not stopped; run vm stop, shut its guest down, and run vm confirm --force");
  }
  if (const std::string conflict = lifecycle::FindMacConflict(editor.table(), name, 1);
      !conflict.empty())
    return Refuse(OutcomeCode::kUnsuitable, conflict);
  record.mutable_options()->set_template_name(name);
  lifecycle::ClaimUnmarked(record);
  if (Result fits =
          CheckHost(editor, *guest, lifecycle::NeedsOf(editor.table(), {.record = &record}));
      !fits.ok())
    return fits;
  record.clear_message();
  if (!record.parked()) lifecycle::Reassign(PowerState::kDown, record);
  editor.Put(*guest);
  return {};
}

Result UnblockVm(Editor& editor) {
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  stored::VmRecord& record = guest->record;
  if (IsTiedToNode(record)) record.set_unblocked(true);
  if (!record.unblocked() && !IsUnconfirmed(record))
    return Refuse(OutcomeCode::kUnsuitable, "nothing blocks VM \"", record.name(), "\"");
  if (IsUnconfirmed(record)) lifecycle::ConfirmRecord(editor.table(), record);
  editor.Put(*guest);
  return {};
}

Result SetVmCpu(Editor& editor) {
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  if (HasAgent(editor.table().node(guest->vm.node))) {
    return Refuse(OutcomeCode::kUnsuitable, editor.Describe(guest->vm.node),
                  " has an agent, which reports the CPU features of its guests");
  }
  if (lifecycle::IsAtRest(guest->record)) {
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", guest->record.name(),
                  "\" is not running, and gets its CPU features when it starts");
  }
  guest->record.set_cpu(editor.InternCpu(editor.command().set_vm_cpu()));
  editor.Put(*guest);
  return {};
}

Result SetVmOptions(Editor& editor) {
  const stored::VmOptions& options = editor.command().set_options();
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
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
      RecordAuthors(editor, options, request);
    });
  }
  stored::VmRecord& record = guest->record;
  if (options.pinned() && (record.has_migration() || record.preempted_by() != 0)) {
    return lifecycle::RefuseForNow("cannot pin VM \"", record.name(),
                                   "\" while it is being migrated or preempted");
  }
  record.mutable_options()->MergeFrom(options);
  RecordAuthors(editor, options, record);
  editor.Put(*guest);
  if (options.restart_without_fence() && editor.index().silent.contains(record.node()))
    StartRecovery(editor, guest->vm.node);
  return {};
}

Result MigrateVm(Editor& editor) {
  const std::optional<PlacedVmRecord> found = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!found) return RefuseUnplacedVm(editor);
  const PlacedVmRecord& guest = *found;
  const Body::Migrate& request = editor.command().migrate();
  const NodeId target = editor.fleet().Find(request.target());
  if (target == kNoNode && (!request.target().empty() || request.already_done())) {
    return Refuse(OutcomeCode::kNotFound, "node \"", request.target().substr(0, kMaxNameBytes),
                  "\" not found");
  }
  if (Result allowed = CheckLocalDisks(editor, guest, target); !allowed.ok()) return allowed;
  if (request.already_done())
    return target == guest.vm.node ? Result{} : RecordMigration(editor, guest, target);
  if (target == guest.vm.node) {
    return Refuse(OutcomeCode::kUnsuitable, "VM \"", guest.record.name(), "\" is already on ",
                  editor.Describe(target));
  }
  if (Result limit = CheckOperationLimit(editor); !limit.ok()) return limit;
  const std::string obstacle = lifecycle::FindObstacle(editor.table(), guest.vm.node, {});
  if (!obstacle.empty() && !lifecycle::IsDown(editor.table(), guest.record)) {
    return Refuse(OutcomeCode::kUnsuitable, "cannot migrate VM \"", guest.record.name(),
                  "\": ", editor.Describe(guest.vm.node), " ", obstacle);
  }
  const PluginWatch plugins(editor.state().engine().plugins);
  MoveGroup move_group =
      PlanMove(editor, {.moved_disks = request.disks_moved() ? guest.id() : 0}, guest, target);
  if (plugins.has_failed()) return Refuse(OutcomeCode::kPluginFailed, plugins.status().message());
  if (const std::optional<Blocker>& why = move_group.blocker) {
    const std::string message =
        absl::StrCat("cannot migrate VM \"", why->vm, "\"",
                     why->vm == guest.record.name() ? "" : ", which affinity ties to it", ": ",
                     ExplainBlocker(editor, *why));
    return guest.record.has_migration() ? lifecycle::RefuseForNow(message)
                                        : Refuse(OutcomeCode::kUnsuitable, message);
  }
  stored::Operation operation =
      NewOperation(editor, stored::Operation::MIGRATE, guest.record.name());
  operation.set_tenant(guest.record.tenant());
  operation.set_total(static_cast<uint32_t>(move_group.members.size()));
  const uint64_t id = editor.NextId();
  editor.Put(id, operation);
  QueueMigrations(editor, id, std::move(move_group));
  return {.id = id};
}

Result ConfirmStep(Editor& editor) {
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm(KeyOfRequest(editor));
  if (!guest) return RefuseUnplacedVm(editor);
  return Confirm(editor, *std::move(guest), editor.command().confirm());
}

}  // namespace blixard::scheduler::commands
