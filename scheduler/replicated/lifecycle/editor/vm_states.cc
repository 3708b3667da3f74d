#include "scheduler/replicated/lifecycle/editor/vm_states.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/lifecycle/editor/host_fit.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler::lifecycle {
namespace {

// A VM that ran this long starts its backoff from the beginning.
constexpr uint64_t kStableSeconds = 600;
constexpr uint32_t kMaxDoublings = 6;

Action MigrationAction(const stored::VmRecord& vm, NodeId node) {
  const bool is_source = node == NodeId{vm.node()};
  switch (vm.migration().phase()) {
    case stored::Migration::PREPARE:
      return is_source ? Action::kObserve : Action::kReceive;
    case stored::Migration::TRANSFER:
      return is_source ? Action::kSend : Action::kReceive;
    default:
      return Action::kObserve;
  }
}

}  // namespace

stored::VmRecord RecordOf(const LifecycleTable& table, const VmKey& key, const VmPlacement& vm) {
  const auto id = static_cast<uint64_t>(vm.id);
  if (table.Has(RecordKind::kVm, id)) return table.vm(id);
  stored::VmRecord record;
  record.set_tenant(std::string(key.tenant));
  record.set_name(std::string(key.name));
  record.set_node(static_cast<uint32_t>(vm.node));
  record.set_observed(ImplicitState(table, vm.node));
  return record;
}

bool IsConfirmedDown(const LifecycleTable& table, const stored::VmRecord& vm) {
  if (!IsAtRest(vm) || IsMigrating(vm)) return false;
  return !HasAgent(table.node(NodeId{vm.node()})) ||
         vm.down_generation() == GenerationOf(table, vm);
}

bool IsDown(const LifecycleTable& table, const stored::VmRecord& vm) {
  return IsConfirmedDown(table, vm) || (!IsMigrating(vm) && table.node(NodeId{vm.node()}).fenced());
}

NodeId FindStrayCopy(const LifecycleTable& table, uint64_t id) {
  const std::vector<uint64_t> nodes = IdsOf(table.index().nodes_by_unknown_vm, id);
  return nodes.empty() ? kNoNode : NodeId{static_cast<uint32_t>(nodes[0])};
}

Action ActionFor(const LifecycleTable& table, uint64_t id, const stored::VmRecord& vm,
                 NodeId node) {
  if (table.node(node).fenced()) return Action::kStop;
  if (table.node(node).awaits_report() || IsUnconfirmed(vm)) return Action::kObserve;
  if (IsMigrating(vm)) return MigrationAction(vm, node);
  if (!IsOrderedToRun(vm)) return Action::kStop;
  if (IsBlocked(vm) && vm.observed() != stored::VM_RUNNING) return Action::kObserve;
  // An agent would ignore the fields that it does not support.
  if (!FindLack(table, node, NeedsToStart(vm)).empty()) return Action::kObserve;
  if (BelongsToOriginal(table, id)) return Action::kObserve;
  return table.is_restoring() || FindStrayCopy(table, id) != kNoNode ? Action::kObserve
                                                                     : Action::kRun;
}

void Reassign(PowerState guest, stored::VmRecord& vm) {
  vm.set_generation(vm.generation() + 1);
  vm.clear_restart_at();
  vm.clear_resumes();
  if (guest == PowerState::kDown) {
    vm.clear_restarting();
    vm.clear_host_rebooted();
    vm.clear_cpu();
  }
  if (ShouldRun(vm) || (IsUnconfirmed(vm) && guest == PowerState::kRunning)) {
    vm.set_observed(guest == PowerState::kRunning ? stored::VM_RUNNING : stored::VM_STARTING);
  } else {
    vm.set_observed(guest == PowerState::kDown ? stored::VM_STOPPED : stored::VM_STOPPING);
  }
  if (vm.observed() == stored::VM_STOPPING) vm.clear_killed();
}

uint64_t BackoffSeconds(const LifecycleTable& table, uint32_t failures) {
  return uint64_t{table.settings().restart_backoff_seconds()} << std::min(failures, kMaxDoublings);
}

void ApplyRestartPolicy(Exit exit, stored::VmRecord& vm) {
  const stored::GuestConfig::RestartPolicy policy = vm.config().restart_policy();
  if (policy == stored::GuestConfig::ALWAYS || !ShouldRun(vm)) return;
  const bool has_booted = exit != kUnknownExit || vm.observed() == stored::VM_RUNNING;
  vm.set_stopped(policy == stored::GuestConfig::NEVER
                     ? has_booted
                     : exit == stored::LifecycleRequest::Report::Guest::POWERED_OFF);
  vm.set_presumed_ended(vm.stopped() && exit == kUnknownExit);
}

void MarkFailed(const LifecycleTable& table, uint64_t now, Exit exit, stored::VmRecord& vm) {
  ApplyRestartPolicy(exit, vm);
  if (vm.observed() == stored::VM_RUNNING && now >= vm.running_since() + kStableSeconds)
    vm.clear_failures();
  vm.set_failed_starts(vm.observed() == stored::VM_STARTING ? vm.failed_starts() + 1 : 0);
  Reassign(PowerState::kDown, vm);
  if (!ShouldRun(vm)) return;
  vm.set_observed(stored::VM_FAILED);
  vm.set_restart_at(now + BackoffSeconds(table, vm.failures()));
  vm.set_failures(vm.failures() + 1);
}

void ApplyReport(const LifecycleTable& table, uint64_t now, stored::VmState reported, Exit exit,
                 stored::VmRecord& vm) {
  const bool is_ordered_to_run = IsOrderedToRun(vm);
  if (vm.config().never_ran() && (reported == stored::VM_RUNNING || exit != kUnknownExit))
    vm.mutable_config()->clear_never_ran();
  if (reported == stored::VM_RUNNING) {
    if (vm.observed() != stored::VM_RUNNING) vm.set_running_since(now);
    if (vm.observed() == stored::VM_STARTING && vm.failed_operation() == 0) vm.clear_failed_nodes();
    vm.clear_failed_starts();
    vm.clear_host_rebooted();
    // A guest that runs against its record, as after a restore, voids any earlier confirmation.
    if (IsAtRest(vm)) return Reassign(PowerState::kRunning, vm);
    if (is_ordered_to_run || IsUnconfirmed(vm)) vm.set_observed(stored::VM_RUNNING);
  } else if (is_ordered_to_run) {
    if (reported == stored::VM_STOPPED || reported == stored::VM_FAILED)
      MarkFailed(table, now, exit, vm);
  } else if (reported == stored::VM_STOPPED) {
    if (vm.restarting()) return Reassign(PowerState::kDown, vm);
    vm.clear_cpu();
    vm.set_down_generation(GenerationOf(table, vm));
    if (!ShouldRun(vm)) vm.set_observed(stored::VM_STOPPED);
  }
}

std::string ExplainBlock(const stored::VmRecord& vm) {
  if (!IsBlocked(vm)) return "";
  if (!vm.status().departure().empty()) {
    return absl::StrCat(vm.status().departure(),
                        " and may run elsewhere; record its node with vm migrate --already-done, "
                        "or run vm unblock if it runs nowhere and its disks have not moved");
  }
  return absl::StrCat("its disks were changed on the host (", vm.status().changed_disks(),
                      "); merge a snapshot with virsh blockcommit --base set to the VM's own disk "
                      "and virsh snapshot-delete --metadata, put a new disk into the template, or "
                      "run vm unblock to use the template's disks as they are");
}

std::string ExplainTie(const stored::VmRecord& vm) {
  if (IsBlocked(vm) || !IsTiedToNode(vm)) return ExplainBlock(vm);
  return absl::StrCat("its ", vm.status().local_state(),
                      " would stay on its node; migrate it while it runs, or run vm unblock to "
                      "move it without them");
}

void SetMessage(absl::string_view message, stored::VmRecord& vm) {
  vm.clear_message_node();
  vm.set_message(ShortenText(message));
}

}  // namespace blixard::scheduler::lifecycle
