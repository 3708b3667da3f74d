// Searches for an arrangement of VMs that must be placed together.
//
// This is bin packing, so the search is bounded. It first places the members greedily, largest
// first, and tries each domain for a new affinity group. A member that fails moves to the front for
// the next attempt (squeaky wheel optimization: Joslin and Clements, 1999). Last, it backtracks
// over the nodes of each member, in the order of that member's policy.
#ifndef BLIXARD_SCHEDULER_PLANNERS_GANG_H_
#define BLIXARD_SCHEDULER_PLANNERS_GANG_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

struct GangPlan {
  enum class End : uint8_t {
    kPlaced,
    kNoFit,   // no arrangement exists
    kGaveUp,  // none was found, but one may exist
  };

  End end = End::kNoFit;
  std::vector<Decision> decisions{};  // kPlaced: one for each VM, in the order of the request
};

// Books at least `at_least` of `vms` within `transaction`, or none. Gives up when it is cancelled,
// exhausts one WorkBudget, or has tried about 8,000 placements plus 32 per VM. Allocates, and
// recurses once per VM, so it is meant for up to a few thousand.
GangPlan PlanGang(Engine& engine, Transaction& transaction, absl::Span<const VmToPlace> vms,
                  size_t at_least, absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_GANG_H_
