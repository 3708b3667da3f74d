// One call of the Planner, which may run on another thread than the protocol.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_PLAN_TASK_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_PLAN_TASK_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/planner.h"

namespace blixard::raft {

// A ProposalPipeline owns one and reuses it. It changes nothing here while the task is in flight.
struct PlanTask {
  enum class Kind : uint8_t { kBeginTerm, kPlan, kEndTerm };

  Kind kind = Kind::kBeginTerm;
  EntryId entry;  // the leader's term and, for kPlan, the index that is planned
  std::vector<absl::string_view> requests;

  // Written by Run.
  memory::Buffer payload;  // has capacity for the largest batch
  size_t taken = 0;        // requests in the payload
  bool in_term = false;    // the planner is between BeginTerm and EndTerm

  void Run(Planner& planner) {
    in_term = kind != Kind::kEndTerm;
    switch (kind) {
      case Kind::kBeginTerm:
        planner.BeginTerm(entry.term);
        break;
      case Kind::kPlan:
        payload.Resize(0);
        taken = planner.Plan(entry.index, requests, payload);
        break;
      case Kind::kEndTerm:
        planner.EndTerm();
        break;
    }
  }
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_PLAN_TASK_H_
