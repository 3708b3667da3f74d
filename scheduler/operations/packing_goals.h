// The goals that are reached by clearing space on nodes: empty nodes, and slots for large VMs.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_PACKING_GOALS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_PACKING_GOALS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/functional/function_ref.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/ejections.h"

namespace blixard::scheduler {

class PackingGoal {
 public:
  virtual ~PackingGoal() = default;

  // Keeps later moves from lowering the row's share of the measure, and returns that share.
  virtual uint32_t Protect(size_t row) = 0;
  // Calls `visit` for sets of VMs, estimated at `max_cost` moves or fewer, whose departure raises
  // the row's share.
  virtual void ForEachGain(size_t row, const ChainSearch& chains, size_t max_cost,
                           absl::FunctionRef<void(const Ejection&)> visit) = 0;
};

// `draft` must outlive the goal, and have no moves yet.
std::unique_ptr<PackingGoal> MakeConsolidation(Draft& draft);
std::unique_ptr<PackingGoal> MakeDefragmentation(Draft& draft, const VmSpec& large_vm);

// Protects every schedulable node, and returns the measure.
uint64_t ProtectAll(const Draft& draft, PackingGoal& goal);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_PACKING_GOALS_H_
