// Capacity that is held for something other than a placed VM.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOLDS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOLDS_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Only migrations and nominations count towards the rules of the VM's groups.
stored::Hold MakeHold(const Editor& editor, stored::Hold::Kind kind, const Claim& claim,
                      const Holding& holding);
stored::Hold MakeHold(const Editor& editor, stored::Hold::Kind kind, const PlacedVmRecord& guest,
                      const Holding& holding);

// Orders the agent of `from`, if there is one, to remove its copy of the guest. A copy that may be
// running keeps its capacity until the node reports or is fenced.
enum class Copy : uint8_t { kDown, kMayRun };
struct Removal {
  stored::Hold::Removal reason = stored::Hold::SUPERSEDED;
  uint64_t moved_by = 0;  // the operation, if any
};
void Terminate(Editor& editor, const PlacedVmRecord& guest, const Holding& from, Copy copy,
               Removal removal = {});

// Returns the ID of the TERMINATING hold for the VM on the node, or 0.
uint64_t FindTermination(const Editor& editor, uint64_t vm, NodeId node);

// A clause for a refusal by the tenant's quota; empty unless deleted VMs still count toward it.
absl::string_view NoteChargedDeletions(const Editor& editor, absl::string_view tenant);

// Gives the VM a new node without a migration, and terminates the old copy. The caller then
// reassigns the VM and stores its record.
void Relocate(Editor& editor, PlacedVmRecord& guest, const Holding& to, Copy old_copy,
              uint64_t operation = 0);
// Records on the VM and the operation that the guest ran on `node` as well. The caller stores `vm`.
void WarnOfTwoCopies(Editor& editor, NodeId node, uint64_t operation, stored::VmRecord& vm);

// What the guest's host runs: more than the VM's size after a shrink, until the guest has stopped.
Resources RunningSizeOf(const Editor& editor, const PlacedVmRecord& guest);
// The hold for the part of `running` that exceeds the VM's size, if any. It books the node, the
// VM's NUMA cells and the tenant's quota.
std::optional<stored::Hold> MakeShrinkHold(const PlacedVmRecord& guest, const Resources& running);

// Erases the reservation slots or nominations of an operation.
void EraseHoldsOf(Editor& editor, uint64_t operation);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_HOLDS_H_
