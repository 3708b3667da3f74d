// Which silent nodes count as failed.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_NODE_FAILURES_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_NODE_FAILURES_H_

#include <cstdint>

#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// How long a fenced node counts toward a mass failure.
inline constexpr uint64_t kRecentFenceSeconds = 3600;

// Whether the hold stands for a guest that is arriving on its node, or may still run there.
inline bool IsForGuest(const stored::Hold& hold) {
  return hold.vm() != 0 && IsBooked(hold) && hold.kind() != stored::Hold::SHRINK;
}

// Whether the node is drained: cordoned, known to run no guest, and expecting none. Its host may
// then be handed over or powered off, and its silence is no failure.
bool IsEmptyInMaintenance(const Fleet& fleet, const LifecycleTable& table, NodeId node);

struct NodeFailures {
  int64_t nodes = 0;    // that have an agent, and whose loss would count
  int64_t overdue = 0;  // silent or unheard
  int64_t recently_fenced = 0;
  uint64_t changes_at = UINT64_MAX;  // the log time at which a fence stops being recent

  // So many nodes have failed that the fault is more likely in the network, the agent or the
  // control plane.
  bool IsMassFailure(const stored::Settings& settings) const;
};
// `now` is log time. O(failed nodes).
NodeFailures CountNodeFailures(const Fleet& fleet, const LifecycleTable& table, uint64_t now);

bool HasMassFailure(const Fleet& fleet, const LifecycleTable& table, uint64_t now);

// Of an applied or a planned state.
template <class State>
bool HasMassFailure(const State& state) {
  return HasMassFailure(state.ledger().fleet(), state.lifecycle(), state.time().value);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_NODE_FAILURES_H_
