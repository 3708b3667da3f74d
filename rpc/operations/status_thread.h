// The thread of every replica that logs events and keeps the list of problems up to date. No
// decision waits for it.
#ifndef BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_
#define BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_

#include <cstdint>

#include "rpc/monitoring/problem_finder.h"
#include "rpc/monitoring/repeating_thread.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

class StatusThread {
 public:
  // Both must outlive it.
  StatusThread(const scheduler::PlacementPlanner& planner, ProblemFinder& problems);

 private:
  void Poll();
  void LogEvents();

  const scheduler::PlacementPlanner& planner_;
  ProblemFinder& problems_;
  raft::Term led_term_;  // the latest in which this process has led
  uint64_t last_event_ = 0;
  RepeatingThread thread_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_
