// Finds or checks the destinations of one migration step.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_RELOCATION_H_
#define BLIXARD_SCHEDULER_OPERATIONS_RELOCATION_H_

#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

struct VmToMove {
  ResidentVm vm{};
  // If `node` is set, the only node to consider. The cells and GPUs are used if they are suitable
  // and free; otherwise others are chosen.
  Holding target{};
  bool restarts = false;  // it is stopped first, so it needs no live migration
};

struct Relocation {
  std::vector<Move> moves{};  // one step, in the order of the unit; empty if blocked
  std::optional<BlockedVm> blocked{};

  bool ok() const { return !blocked; }
};

// Plans to move all VMs of `unit` at once: one VM, or VMs tied by required affinity (see ties.h).
// The destinations have capacity while the sources are still booked, and all required rules hold
// once the sources are released. Quota is ignored.
//
// A VM never stays on its node: that target, like a node that does not exist, is reported as
// Misfit::kCordoned. Changes nothing, and may run within a transaction.
Relocation PlanRelocation(Engine& engine, absl::Span<const VmToMove> unit);

// PlanRelocation for a step of a recovery, whose VMs are on unavailable nodes and have targets. Its
// packing has judged the group rules without VMs that are still booked there, so this checks
// required affinity and anti-affinity only against the surviving members, and no spread.
Relocation CheckRecovery(Engine& engine, absl::Span<const VmToMove> unit);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_RELOCATION_H_
