// Makes room for VMs by evicting preemptible VMs of lower priority.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_PREEMPTION_H_
#define BLIXARD_SCHEDULER_OPERATIONS_PREEMPTION_H_

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/operations/preemptible_index.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

struct Preemptor {
  Claim claim{};
  int32_t priority = 0;
  NodeId node = kNoNode;  // if set, the only node to consider
};

// How many more members of a group may be disrupted; UINT32_MAX if it has no budget. Also called
// for the implicit groups of policies.
using DisruptionAllowance = absl::FunctionRef<uint32_t(GroupTable::GroupId)>;

struct Preemption {
  Decision::Verdict verdict = Decision::Verdict::kNoFit;  // any but kUnsuitable
  std::vector<uint64_t> victims{};                        // empty if free capacity is enough
  std::vector<Holding> holdings{};                        // one per preemptor

  bool ok() const { return verdict == Decision::Verdict::kPlaced; }
};

// Places all of `gang` or none. On success the victims are released and the preemptors are booked
// within `transaction`. The victims stay in `index`: remove them or roll back before the next call,
// because every indexed VM must be booked in the ledger.
//
// Each preemptor, largest first, gets the node that needs the fewest victims, and lower priorities
// break ties. The search for a better node is bounded, but no victim is ever unnecessary. Victims
// come only from the preemptor's node, and never from its own affinity groups. Evictions do not
// make room in a quota. They keep the failover reserve free, but do not refill one that was short.
Preemption PlanPreemption(Engine& engine, Transaction& transaction, PreemptibleIndex& index,
                          absl::Span<const Preemptor> gang, DisruptionAllowance allowance);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_PREEMPTION_H_
