// The leader's entry point to the lifecycle.
//
// The controllers are level-triggered: they compare the planned state with what operations ask for,
// and keep nothing that cannot be rebuilt from it. They run on the planning thread as one more
// request, so they cannot race with other commands, and their steps commit like any decision.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "raft/core/types.h"
#include "scheduler/replicated/commands/commands.h"

namespace blixard::scheduler::lifecycle {

struct LeaderCaches;

// Not thread-safe.
class Controllers {
 public:
  // `state` must outlive this object.
  explicit Controllers(const PlannedState& state);
  ~Controllers();

  // Call this whenever leadership begins, and with a term of 0 when it ends.
  void Reset(raft::Term term);

  // Runs any command. A cluster without lifecycle records goes straight to the command.
  OutcomeCode Run(const commands::Row& command, const CommandContext& context);
  // What Run may add to the decision of an ordinary command.
  size_t side_effect_bytes() const;

  // Whether a reconcile request at that log time could change anything.
  bool HasWork(raft::LogTime now) const;
  // The same, except for events that would only start another round of the pending queue.
  bool HasBacklog(raft::LogTime now) const;

 private:
  bool has_caches() const { return caches_ != nullptr && copies_ == state_.copies(); }
  void RebuildCaches();

  const PlannedState& state_;
  raft::Term term_;
  uint64_t copies_ = 0;  // of the planned state, when the caches were built
  std::unique_ptr<LeaderCaches> caches_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_
