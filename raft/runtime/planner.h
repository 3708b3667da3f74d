// Decide, then propose: turns the requests that wait on a leader into the payload of one entry.
#ifndef BLIXARD_RAFT_RUNTIME_PLANNER_H_
#define BLIXARD_RAFT_RUNTIME_PLANNER_H_

#include <cstddef>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"

namespace blixard::raft {

// Called by one thread at a time: the replica's own, or one that executes a round in its place
// (Replica::CarryOut), such as a transport's. A thread that stands still here holds up the replica.
// Meanwhile the apply thread may be in StateMachine::Apply.
//
// With ReplicaConfig::async_planning the calls come from a planning thread and the replica goes on
// meanwhile. A step-down, a leadership transfer or another entry can then overtake a plan. Its
// payload is discarded and EndTerm follows. If the replica still leads, BeginTerm is called again
// with the same term once the whole log is applied, and the requests are planned again.
//
// In both modes, no later leader's entry or snapshot is applied during BeginTerm or Plan.
class Planner {
 public:
  virtual ~Planner() = default;

  // This replica leads `term` and its own empty entry has been applied, so the applied state holds
  // everything that earlier leaders committed, and nothing of this term is in flight.
  virtual void BeginTerm(Term term) = 0;

  // Leadership of the term is over, or the replica stops: forget every decision that was not
  // applied. Follows each BeginTerm.
  virtual void EndTerm() = 0;

  // Decides a prefix of `requests` and writes them as the payload of the entry that will stand at
  // `index`. Returns how many it took, at least 1 and no more than fit into `payload.capacity()`;
  // request i becomes position i of the batch. The entry is then appended without fail, so an empty
  // payload aborts the process. Only between BeginTerm and EndTerm. `requests` is not empty, and
  // every request fits alone (ReplicaConfig::max_request_bytes).
  //
  // A decision can be far larger than its request, and must never be cut. So check its size
  // before you keep its changes in the planned state. Replace a decision that is too large by a
  // refusal, which takes the request and changes nothing. examples/cluster_daemon does this.
  virtual size_t Plan(LogIndex index, absl::Span<const absl::string_view> requests,
                      memory::Buffer& payload) = 0;

  // Only with async_planning: the result of the current Plan will be discarded, so it may return
  // early. Called from another thread, possibly just before or after that Plan, and always before
  // the EndTerm that follows it. Must not block.
  virtual void CancelPlan() {}
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_PLANNER_H_
