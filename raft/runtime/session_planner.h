// The planner for a SessionStateMachine whose clients give terms: entries are requests as they
// came, behind the time of the log, by which the sessions forget.
#ifndef BLIXARD_RAFT_RUNTIME_SESSION_PLANNER_H_
#define BLIXARD_RAFT_RUNTIME_SESSION_PLANNER_H_

#include <chrono>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// Writes what PassThroughPlanner does until the group is of raft's feature level 1.
class SessionPlanner : public Planner {
 public:
  // `sessions` is the state machine of the same replica and must outlive the planner.
  explicit SessionPlanner(const SessionStateMachine& sessions,
                          LogClock::Source clock = std::chrono::steady_clock::now)
      : sessions_(sessions), clock_(std::move(clock)) {}

  void BeginTerm(Term) override {}
  void EndTerm() override { clock_.Stop(); }
  size_t Plan(LogIndex index, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override;

 private:
  const SessionStateMachine& sessions_;
  LogClock clock_;
};

// The planner of a replica that is given none: a SessionPlanner if `machine` has sessions, and
// otherwise a PassThroughPlanner. `machine` must outlive it.
std::unique_ptr<Planner> MakeDefaultPlanner(
    const StateMachine& machine, LogClock::Source clock = std::chrono::steady_clock::now);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SESSION_PLANNER_H_
