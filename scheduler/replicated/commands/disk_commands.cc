// The commands on the kept disks of deleted VMs.

#include <cstdint>

#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/lifecycle/controllers/deletion.h"

namespace blixard::scheduler::commands {
namespace {

// Another tenant's disks look like none.
Result CheckDisksAreKept(const Editor& editor, uint64_t vm) {
  const LifecycleTable& table = editor.table();
  const stored::Disks& disks = table.disks(vm);
  const bool is_placed = table.Has(RecordKind::kVm, vm);
  if (!(is_placed || table.Has(RecordKind::kDisks, vm)) ||
      (is_placed ? table.vm(vm).tenant() : disks.tenant()) != editor.request().tenant)
    return Refuse(OutcomeCode::kNotFound, "disks of VM ID ", vm, " not found");
  const auto refuse = [&](const auto&... state) {
    return Refuse(OutcomeCode::kUnsuitable, "the disks of VM ID ", vm, state...);
  };
  switch (disks.state()) {
    case stored::Disks::KEPT:
      return {};
    case stored::Disks::DELETING:
      return refuse(" belong to operation ", disks.operation(), "; wait for it, or cancel it");
    case stored::Disks::RELEASED:
      return refuse(" were released already");
    default:
      return refuse(" are in use by VM \"", is_placed ? table.vm(vm).name() : disks.name(), "\"");
  }
}

}  // namespace

Result ReleaseDisks(Editor& editor) {
  const uint64_t vm = editor.command().release_disks();
  if (Result kept = CheckDisksAreKept(editor, vm); !kept.ok()) return kept;
  return lifecycle::StartRelease(editor, vm);
}

Result ForgetDisks(Editor& editor) {
  const uint64_t vm = editor.command().forget_disks();
  if (Result kept = CheckDisksAreKept(editor, vm); !kept.ok()) return kept;
  editor.Erase(RecordKind::kDisks, vm);
  return {};
}

}  // namespace blixard::scheduler::commands
