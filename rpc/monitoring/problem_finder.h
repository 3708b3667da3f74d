// The one list of problems, which the API, the dashboard and the metrics show.
#ifndef BLIXARD_RPC_MONITORING_PROBLEM_FINDER_H_
#define BLIXARD_RPC_MONITORING_PROBLEM_FINDER_H_

#include <chrono>
#include <memory>
#include <mutex>

#include "absl/functional/function_ref.h"
#include "rpc/monitoring/problem_list.h"
#include "rpc/monitoring/vm_problems.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

class ProblemFinder {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `planner` must outlive it. Its replica need not lead.
  explicit ProblemFinder(const scheduler::PlacementPlanner& planner) : planner_(planner) {}

  // Scans the state, and releases its lock every few hundred objects so that writes are not
  // delayed. A result is reused for a time that grows with the cost of its scan. Thread-safe.
  std::shared_ptr<const v1::ListProblemsResponse> Find(Time now = std::chrono::steady_clock::now());

  // The work that cannot wait for a reader. Each is called by one thread a few times a second, and
  // limits its own rate. A forecast can take seconds.
  void TimeSteps(Time now);
  void ForecastLosses(Time now, absl::FunctionRef<bool()> is_cancelled);

 private:
  const scheduler::PlacementPlanner& planner_;
  Time next_timing_{};
  Time next_forecast_{};
  scheduler::StateDigest forecast_digest_{};

  std::mutex mutex_;
  // Guarded by mutex_.
  VmProblems vms_{planner_.applied()};
  ProblemList losses_;
  std::shared_ptr<const v1::ListProblemsResponse> latest_;
  Time expiry_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_PROBLEM_FINDER_H_
