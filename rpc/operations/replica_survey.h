// Reads the health of the replicas for the rules that protect the quorum.
#ifndef BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_
#define BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_

#include <chrono>

#include "raft/core/types.h"
#include "raft/runtime/replica.h"
#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::rpc {

// Not thread-safe.
class ReplicaSurvey {
 public:
  // `replica` must outlive this object.
  explicit ReplicaSurvey(raft::Replica& replica) : replica_(replica) {}

  // A peer is up to date if it has stored what was committed about two seconds ago. Under load it
  // is always a little behind the present, so call this repeatedly.
  scheduler::lifecycle::Replicas Take();
  // The next survey then asks for everything that is committed by that time.
  void Restart() { sampled_at_ = {}; }

 private:
  raft::Replica& replica_;
  std::chrono::steady_clock::time_point sampled_at_;
  raft::LogIndex sample_;   // the commit index at that time
  raft::LogIndex barrier_;  // the sample before it, if that is recent
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_
