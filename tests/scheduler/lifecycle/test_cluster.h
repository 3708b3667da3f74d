// One replica on virtual time, with simulated hosts. It checks the invariants after every entry.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_TEST_CLUSTER_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_TEST_CLUSTER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "tests/scheduler/lifecycle/simulated_automation.h"
#include "tests/scheduler/lifecycle/simulated_hosts.h"

namespace blixard::scheduler::lifecycle {

inline constexpr PlacementOptions kSmallMachine = {.limits = {.remembered_requests = 16},
                                                   .checkpoint_interval = 8,
                                                   .kept_changes = 256,
                                                   .cache_bytes = 1 << 20};

class TestCluster : private raft::OutcomeSink {
 public:
  struct Reply {
    OutcomeCode code = OutcomeCode::kOk;
    uint64_t id = 0;
    uint32_t retry_seconds = 0;  // of a refusal
    std::string message{};
  };

  // `hosts` must outlive the cluster. Without a snapshot, the cluster starts empty.
  explicit TestCluster(SimulatedHosts& hosts, const std::string& snapshot = "",
                       TransitionChecks transitions = {});

  Reply Try(const Call& call);
  // CHECKs that the call succeeds, and returns the operation's ID.
  uint64_t Do(const Call& call);
  Prediction DryRun(const Call& call) const;

  // `observer` runs after each entry is applied.
  void Observe(std::function<void()> observer) { observer_ = std::move(observer); }

  // Lets the hosts and the controllers work.
  void Wait(int seconds);
  void RunAutomation();  // only the balancer and the maintenance driver, and at once
  // Waits until nothing changes for longer than any backoff. CHECKs that this happens.
  void Settle();
  void Sleep(int seconds) { now_ += std::chrono::seconds(seconds); }  // nothing runs meanwhile

  // Replaces the leader by one that has only a snapshot of the state.
  void Elect() { Restart(Snapshot()); }
  void ElectWith(const std::string& snapshot) { Restart(snapshot); }
  std::string Snapshot() const;
  void RestoreBackup(const std::string& snapshot, std::optional<uint64_t> rehearsal_owner = {},
                     RestoreMode mode = RestoreMode::kEnforce);
  void RestoreAndHold(const std::string& snapshot) {
    RestoreBackup(snapshot, {}, RestoreMode::kHold);
  }
  // The only survivor has this state.
  void ForceQuorum(const std::string& snapshot);
  // All replicas were down, and start with this state, which may be an older copy.
  void StartCold(const std::string& snapshot);
  // How far each later restore advances the log index, which is 10 us per unit.
  void set_restore_gap(uint64_t indexes) { restore_gap_ = indexes; }
  // After a restore, a VM follows its guest even into the capacity of one that was deleted since.
  void AllowOverfullNodes() { allows_overfull_nodes_ = true; }

  // Valid until the next election.
  const ClusterState& state() const {
    return *machine_.Read([](const ClusterState& state, auto) { return &state; });
  }
  const LifecycleTable& table() const { return state().lifecycle(); }
  const PlacementStateMachine& machine() const { return machine_; }
  const PlacementPlanner& planner() const { return planner_; }
  void SetLoad(const std::shared_ptr<const LoadSummary>& load) { planner_.SetLoad(load); }
  LifecycleDriver::Time now() const { return now_; }  // also its wall clock
  SimulatedAutomation& automation() { return *automation_; }
  Replicas replicas() const { return automation_->ListReplicas(); }
  LifecycleDriver& leases() { return *driver_; }
  // An empty `node` is an anonymous refusal.
  void RefuseAgent(absl::string_view node) {
    driver_->OnRefusal(node, "replica 2 refuses it", now_);
  }
  bool IsFenceDue(const LifecycleDriver::FenceTarget& target) {
    return driver_->IsFenceDue(target, now_);
  }
  std::optional<LifecycleDriver::FenceTarget> NextToFence() {
    driver_->SetReplicas(automation_->ListReplicas());
    return driver_->NextToFence(now_);
  }

 private:
  void Set(size_t position, absl::string_view outcome) override;
  void Restart(const std::string& snapshot);
  void BeginTerm();
  void Commit(absl::string_view request);

  SimulatedHosts& hosts_;
  LifecycleDriver::Time now_;
  PlacementStateMachine machine_{kSmallMachine};
  PlacementPlanner planner_;
  std::optional<LifecycleDriver> driver_;
  std::optional<SimulatedAutomation> automation_;
  raft::Term term_;
  uint64_t client_id_ = uint64_t{1} << 32;  // differs from those in the snapshot
  uint64_t sequence_ = 0;
  uint64_t restore_gap_ = uint64_t{1} << 47;
  bool allows_overfull_nodes_ = false;
  std::function<void()> observer_;
  Reply reply_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_TEST_CLUSTER_H_
