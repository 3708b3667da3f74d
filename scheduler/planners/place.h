// The planners that book resources. The library and the service both decide through them.
#ifndef BLIXARD_SCHEDULER_PLANNERS_PLACE_H_
#define BLIXARD_SCHEDULER_PLANNERS_PLACE_H_

#include <cstdint>

#include "scheduler/model/demand.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

struct VmToPlace {
  Claim claim;
  NodeId node = kNoNode;    // if set, the only node to consider
  bool is_running = false;  // adopt it on `node`, regardless of constraints and quota
  // The GPUs and NUMA cells that a running VM has, as in Holding; 0 lets the planner choose. They
  // must exist and match the spec in number and model, or the verdict is kUnsuitable.
  uint16_t devices = 0;
  uint8_t cells = 0;
};

struct Decision {
  enum class Verdict : uint8_t {
    kPlaced,
    kNoFit,
    kOverQuota,
    kUnsuitable,    // the node of a running VM lacks its NUMA cells, GPUs or extended resources
    kDeferred,      // the work budget ran out; the VM may well fit
    kPluginFailed,  // Plugins::failure says how
  };

  Verdict verdict = Verdict::kNoFit;
  Holding holding{};              // kPlaced
  Misfit misfit = Misfit::kNone;  // kNoFit on a given node
  PoolId pool = kNoPool;          // that a resize does not fit
  QuotaExcess excess{};           // kOverQuota

  bool is_placed() const { return verdict == Verdict::kPlaced; }
};

// Chooses a node, NUMA cells and GPUs, and books them within `transaction`.
Decision PlanPlacement(Engine& engine, Transaction& transaction, const VmToPlace& vm);

// Whether the node must satisfy the groups that a VM joins, the selector expressions that it gains
// and the taints that it stops tolerating.
enum class NewConstraints : uint8_t { kEnforce, kIgnore };

// Changes a VM's size, constraints or groups on its node. Only amounts that grow are checked
// against capacity and quota, so shrinking always succeeds. The VM keeps its cells and GPUs where
// it can. Both claims need their specs. Changes nothing unless the verdict is kPlaced.
Decision PlanResize(Engine& engine, const Claim& from, const Holding& holding, const Claim& to,
                    NewConstraints constraints = NewConstraints::kEnforce);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_PLACE_H_
