// Reads on their way from gRPC to the state of this replica and back.
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica/task_lane.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/handler.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Reads that wait for the replica at once; beyond they are refused with RESOURCE_EXHAUSTED.
inline constexpr size_t kMaxWaitingReads = 16'384;
inline constexpr size_t kMaxWaitingQuestions = 64;  // of each kind

// The error of a linearizable read that no leader confirmed.
grpc::Status UnconfirmedReadStatus();

// Thread-safe. Everything it is given outlives it and every call under way; it is destroyed when
// none is. In steady state a GetVm with messages that are used again allocates nothing of ours.
class PlacementReads {
 public:
  // `ask` is Replica::Read: asks for a linearizable read that is answered once.
  PlacementReads(std::function<absl::Status(const raft::ReadRequest&)> ask,
                 const scheduler::PlacementPlanner& planner);

  // Finishes `call` exactly once, `response` filled in before: a stale GetVm now, a linearizable
  // one when the replica has confirmed it, or says that it does not. Bad input is refused first.
  // For every read of the service. What waits for a question (placement_questions.h) waits for
  // those before it: let an object of its own answer them.
  template <class Request, class Response>
  void Start(const Request& request, ServerCall* call, Response* response);

 private:
  // A call that waits for the replica.
  class Waiting : public raft::ReadListener {
   public:
    ~Waiting() override = default;
    virtual void Finish() = 0;  // answers and goes back to its pool
  };
  template <class Request, class Response>
  class Call;

  // `is_short`: answered within microseconds.
  void OnEnd(Waiting* call, bool is_short);

  const std::function<absl::Status(const raft::ReadRequest&)> ask_;
  const scheduler::PlacementPlanner& planner_;
  const scheduler::PlacementStateMachine& state_;
  std::atomic<size_t> waiting_{0};
  std::mutex mutex_;
  std::vector<Waiting*> ended_;  // guarded by mutex_; on its way into lane_
  // Answers what did not come alone: the thread of the replica that tells of a read must not be
  // kept, and the pages of a listing take milliseconds.
  raft::TaskLane<Waiting*> lane_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_
