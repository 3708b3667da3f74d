// Plans the next move of a VM, together with the VMs that affinity ties to it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_

#include <optional>
#include <vector>

#include "scheduler/replicated/lifecycle/progress.h"

namespace blixard::scheduler::lifecycle {

struct Mover {
  Guest guest{};
  Holding target{};  // a wish before planning, and the destination after it
};

// Either the VMs that move together, or why they cannot.
struct Unit {
  std::vector<Mover> movers{};
  std::optional<Blocker> blocker{};
};

// Finds or checks the destinations of exactly these VMs. Changes nothing.
Unit PlanUnit(const Editor& editor, std::vector<Mover> movers);

// Tries the VM alone, and then with everything tied to it. `target` may be kNoNode.
Unit PlanMove(const Editor& editor, const Guest& guest, NodeId target);

// Says why the VM cannot be part of a new move.
std::optional<Blocker> CheckMovable(const stored::VmRecord& vm);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_UNITS_H_
