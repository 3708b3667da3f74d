#include "scheduler/replicated/lifecycle/controllers/parking.h"

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {

void Park(const LifecycleTable& table, stored::VmRecord& vm) {
  vm.set_parked(true);
  vm.clear_restarting();
  if (vm.observed() == stored::VM_STOPPED || vm.observed() == stored::VM_STOPPING) return;
  vm.clear_message();
  Reassign(IsAtRest(vm) || IsDown(table, vm) ? PowerState::kDown : PowerState::kUnknown, vm);
}

void Unpark(const LifecycleTable& table, stored::VmRecord& vm) {
  vm.clear_parked();
  if (!ShouldRun(vm)) return;
  // A shutdown cannot be taken back, so the start waits for it.
  vm.set_restarting(vm.observed() == stored::VM_STOPPING &&
                    HasHostStatus(table, NodeId{vm.node()}));
  Reassign(IsAtRest(vm) ? PowerState::kDown : PowerState::kUnknown, vm);
}

void ResumeParkedVm(Editor& editor, uint64_t id) {
  PlacedVmRecord guest = editor.VmWithRecord(id);
  editor.WaitFor(guest);
  const NodeId node = guest.vm.node;
  if (guest.record.has_migration() || editor.fleet().is_cordoned(node) ||
      editor.table().node(node).fenced())
    return;
  Unpark(editor.table(), guest.record);
  editor.Put(guest);
}

}  // namespace blixard::scheduler::lifecycle
