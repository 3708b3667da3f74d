// The threads of every replica that log events and keep the list of problems up to date. No
// decision waits for them.
#ifndef BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_
#define BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_

#include <cstdint>
#include <optional>

#include "rpc/monitoring/problem_finder.h"
#include "rpc/monitoring/repeating_thread.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

class StatusThread {
 public:
  // Both must outlive it.
  StatusThread(const scheduler::PlacementPlanner& planner, ProblemFinder& problems);
  ~StatusThread();

  StatusThread(const StatusThread&) = delete;
  StatusThread& operator=(const StatusThread&) = delete;

 private:
  void Poll();
  void Forecast();
  void LogEvents();

  const scheduler::PlacementPlanner& planner_;
  ProblemFinder& problems_;
  raft::Term led_term_;  // the latest in which this process has led
  uint64_t last_event_ = 0;
  // Last, because they use the other members. A forecast can take seconds, in which events could be
  // displaced or a whole term could pass, so it has its own thread.
  RepeatingThread forecasts_;
  std::optional<RepeatingThread> polls_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_STATUS_THREAD_H_
