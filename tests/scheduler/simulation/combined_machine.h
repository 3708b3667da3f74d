// Runs the placement service inside the Raft simulator. Each entry carries the simulator's register
// commands and a placement entry, and every comparison of states covers both.
#ifndef BLIXARD_TESTS_SCHEDULER_SIMULATION_COMBINED_MACHINE_H_
#define BLIXARD_TESTS_SCHEDULER_SIMULATION_COMBINED_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/pass_through_planner.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "tests/simulation/kv_state_machine.h"

namespace blixard::scheduler {

class CombinedMachine : public raft::KvStateMachine, private raft::Planner {
 public:
  void Apply(raft::EntryId id, absl::string_view payload, raft::OutcomeSink& outcomes) override;
  std::unique_ptr<raft::StateView> Freeze() override;
  absl::Status Restore(raft::SnapshotSource& source) override;
  uint32_t newest_level() const override { return placement_.newest_level(); }
  void SetLevel(const raft::FeatureLevel& level) override { placement_.SetLevel(level); }
  uint64_t digest() const override;
  raft::Planner& planner() override { return *this; }

 protected:
  CombinedMachine(const PlacementOptions& machine, PlannerOptions planner)
      : placement_(machine), placement_planner_(placement_, std::move(planner)) {}

  // Returns an entry of `placement_planner_`, or an empty buffer for none.
  virtual memory::Buffer PlanPlacement(raft::LogIndex index) = 0;
  // Must apply the entry to `placement_`.
  virtual void ApplyPlacement(raft::EntryId id, absl::string_view entry) = 0;
  virtual void OnRestore() {}

  PlacementStateMachine placement_;
  PlacementPlanner placement_planner_;

 private:
  void BeginTerm(raft::Term term) override { placement_planner_.BeginTerm(term); }
  void EndTerm() override { placement_planner_.EndTerm(); }
  size_t Plan(raft::LogIndex index, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override;

  raft::PassThroughPlanner registers_planner_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_SIMULATION_COMBINED_MACHINE_H_
