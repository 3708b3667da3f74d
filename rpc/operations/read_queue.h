// Serves reads on a thread of its own, once they have the requested consistency.
#ifndef BLIXARD_RPC_OPERATIONS_READ_QUEUE_H_
#define BLIXARD_RPC_OPERATIONS_READ_QUEUE_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>

#include "raft/runtime/replica.h"
#include "raft/runtime/replica/task_lane.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/handler.h"

namespace blixard::rpc {

// Thread-safe. Destroy it only after every call has ended.
class ReadQueue {
 public:
  // At most `limit` calls wait. Tenants are rejected at half of that, which leaves room for
  // operators.
  ReadQueue(raft::Replica& replica, size_t limit);

  // Either runs `serve`, which then owns the call, or finishes `call` with an error.
  void Start(ServerCall& call, v1::Consistency consistency, std::function<void()> serve);

 private:
  class Read;

  raft::Replica& replica_;
  const size_t limit_;
  std::atomic<size_t> waiting_{0};
  std::mutex submit_mutex_;  // the lane allows one submitter at a time
  raft::TaskLane<Read*> lane_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_READ_QUEUE_H_
