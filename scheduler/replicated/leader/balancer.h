// The controller that moves VMs off overloaded nodes or to make room for a blocked recovery, marks
// the nodes that stay overloaded, and tells placement about their load.
//
// It has no thread or clock. Its owner calls Poll a few times a second on every replica, and
// proposes the result. A round plans on a copy of the state, so only the resulting moves concern
// the planner.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_BALANCER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_BALANCER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/replicated/leader/load_store.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler {

struct LoadPlan {
  struct Step {
    std::string tenant{};
    std::string vm{};
    std::string source{};
    std::string target{};
    std::string reason{};
  };

  RebalancePlan plan{};
  std::vector<Step> steps{};               // parallel to its moves
  std::vector<std::string> stuck_names{};  // parallel to its stuck nodes
  raft::LogIndex applied_index{};
  // The running VMs that the plan could not consider.
  uint32_t vms_without_history = 0;
  uint32_t resting_vms = 0;
  bool makes_room = false;  // for a blocked recovery, instead of balancing the load
};

// Thread-safe, but only one thread may call Poll.
class Balancer {
 public:
  using Time = LoadClock::Time;

  // `planner` must outlive the balancer.
  explicit Balancer(PlacementPlanner& planner) : planner_(planner) {}

  LoadStore& loads() { return loads_; }
  const LoadStore& loads() const { return loads_; }
  // As of the last Poll; 0 if this replica did not lead.
  raft::Term term() const { return term_.load(); }

  // Returns the body of a RequestOp::kLifecycle to propose, if any. Takes seconds once per interval
  // in a large cluster, and allocates nothing while there are no samples and all is off.
  std::optional<std::string> Poll(Time now, absl::FunctionRef<bool()> is_cancelled);

  // Plans as a round does, whatever the mode. Errors: as PlanRebalance.
  absl::StatusOr<LoadPlan> Plan(uint32_t max_moves, Time now,
                                absl::FunctionRef<bool()> is_cancelled) const;

  // All of it is empty on a replica that does not lead.
  struct Status {
    LoadSum load{};  // of the cluster, at most a minute old
    uint64_t booked_vcpu_milli = 0;
    uint64_t booked_memory_mib = 0;
    uint64_t physical_vcpu_milli = 0;
    uint64_t physical_memory_mib = 0;
    uint64_t nodes_above_threshold = 0;

    std::optional<Time> last_round{};
    std::shared_ptr<const LoadPlan> plan{};  // of that round, unless it had to wait
    std::string waiting_for{};
  };
  Status status() const;

 private:
  class Round;

  void Sweep(const LoadClock& clock);
  bool HasOverloads() const;
  bool HasNewBlockedRecovery(Time now) const;
  void RefreshSummary(const LoadClock& clock);
  std::optional<std::string> RunRound(Time now, absl::FunctionRef<bool()> is_cancelled);

  PlacementPlanner& planner_;
  LoadStore loads_;

  // Used only by Poll.

  std::tuple<int, bool, uint32_t, uint32_t, uint32_t, uint32_t> settings_;
  Time term_start_;
  std::vector<std::string> mark_requests_;  // of the last round, still to be proposed
  bool has_marked_ = false;                 // since that round
  Time next_round_;
  Time next_early_round_;
  std::map<uint64_t, uint32_t> planned_recoveries_;  // the blocked ones that the last plan knew
  std::vector<Move> room_moves_;                     // of the last plan that made room
  Time next_sweep_;
  Time next_summary_;
  std::pair<uint64_t, size_t> summarized_moves_;
  uint64_t summarized_arrivals_ = 0;
  bool has_proposed_ = false;  // in this term

  std::atomic<raft::Term> term_{};
  mutable std::mutex mutex_;
  Status status_;  // guarded by mutex_
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_BALANCER_H_
