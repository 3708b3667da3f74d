#include "scheduler/replicated/lifecycle/parking.h"

#include <cstdint>
#include <optional>
#include <string>

#include "scheduler/replicated/lifecycle/host_fit.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {

std::optional<Blocker> CheckStoppable(const Editor& editor, const Guest& guest) {
  const stored::VmRecord& record = guest.record;
  if (IsAtRest(record)) return std::nullopt;
  if (IsBlocked(record)) return BlockedBy(record, ExplainBlock(record));
  if (!HasAgent(editor.table().node(guest.vm.node))) return std::nullopt;
  HostNeeds needs = NeedsToStart(record);
  needs.template_name = record.options().template_name();
  if (needs.template_name.empty())
    return BlockedBy(record, "it has no template, so its node's agent cannot stop and start it");
  const std::string lack = FindLack(editor.table(), guest.vm.node, needs);
  if (lack.empty()) return std::nullopt;
  return BlockedBy(record, "it could not start again, because ", editor.Describe(guest.vm.node),
                   " ", lack);
}

void Park(const LifecycleTable& table, stored::VmRecord& vm) {
  vm.set_parked(true);
  vm.clear_restarting();
  if (vm.observed() == stored::VM_STOPPED || vm.observed() == stored::VM_STOPPING) return;
  vm.clear_message();
  Reassign(IsAtRest(vm) || IsDown(table, vm) ? Presently::kDown : Presently::kUnknown, vm);
}

void Unpark(const LifecycleTable& table, stored::VmRecord& vm) {
  vm.clear_parked();
  if (!ShouldRun(vm)) return;
  // A shutdown cannot be taken back, so the start waits for it.
  vm.set_restarting(vm.observed() == stored::VM_STOPPING &&
                    HasHostStatus(table, NodeId{vm.node()}));
  Reassign(IsAtRest(vm) ? Presently::kDown : Presently::kUnknown, vm);
}

void ResumeParkedVm(Editor& editor, uint64_t id) {
  Guest guest = editor.GuestWithRecord(id);
  editor.WaitFor(guest);
  const NodeId node = guest.vm.node;
  if (guest.record.has_migration() || editor.fleet().is_cordoned(node) ||
      editor.table().node(node).fenced())
    return;
  Unpark(editor.table(), guest.record);
  editor.Put(guest);
}

}  // namespace blixard::scheduler::lifecycle
