// The controllers that advance operations.
//
// They are level-triggered: they compare the planned state with what operations ask for, and keep
// nothing that cannot be rebuilt from it. They run on the planning thread within a command, so they
// cannot race with other commands, and their steps commit like any decision.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Holds the leader's caches for one planned state. Not thread-safe.
class Controllers {
 public:
  // `state` must outlive this object.
  explicit Controllers(PlannedState& state) : state_(state) {}

  // Call this whenever leadership begins, and with a term of 0 when it ends.
  void Reset(raft::Term term);

  PlannedState& state() { return state_; }
  // Rebuilds them if the planned state was copied again.
  LeaderCaches& caches();

  // Drops the plug-ins' cached results, and wakes everything that waits.
  void RefreshPlugins();

  // Whether nothing is waiting or in progress.
  bool IsIdle() const;
  // Whether Reconcile could change anything at that log time.
  bool HasWork(raft::LogTime now) const;
  // The same, except for events that would only begin another round.
  bool HasBacklog(raft::LogTime now) const;

 private:
  bool has_caches() const { return caches_ != nullptr && copies_ == state_.copies(); }

  PlannedState& state_;
  raft::Term term_;
  uint64_t copies_ = 0;  // of the planned state, when the caches were built
  std::unique_ptr<LeaderCaches> caches_;
};

// One bounded pass over the awake work, in the order of Tier and up to `last`.
void Reconcile(Editor& editor, Tier last = Tier::kStatus);

// Whether a client's request may run a pass, and so go behind what waits already. A queue that
// keeps failing loses that right for the rest of a second, or it would slow down every write.
bool MayGoFirst(const LeaderCaches& caches);

// The rows whose capacity is on offer to work that ranks above a new request of that priority, as
// Claim::excluded_rows. Null unless a pass was cut short.
const std::vector<uint64_t>* FindWithheldRows(const LeaderCaches& caches, int32_t priority);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_H_
