// The placement service's state in the simulated world: beside the registers whose history is
// checked, every entry carries a few requests that its leader planned, and every check of the
// states covers both.
#ifndef BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_
#define BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/feature_level.h"
#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/simulation/rule_checker.h"
#include "tests/simulation/kv_state_machine.h"

namespace blixard::scheduler {

// What came of the requests, over all replicas and worlds.
struct Tally : std::map<OutcomeCode, uint64_t> {
  std::array<uint64_t, kNewestLevel + 1> entries{};  // by the feature level of the state
  uint64_t checked_decisions = 0;
};

class PlacementPassenger final : public raft::KvStateMachine, private raft::Planner {
 public:
  // `tally` outlives it. Leaders of equal seeds plan equal requests.
  PlacementPassenger(uint64_t seed, Tally& tally);

  void Apply(raft::EntryId id, absl::string_view payload, raft::OutcomeSink& outcomes) override;
  std::unique_ptr<raft::StateView> Freeze() override;
  absl::Status Restore(raft::SnapshotSource& source) override;
  uint32_t newest_level() const override { return placement_.newest_level(); }
  void SetLevel(const raft::FeatureLevel& level) override { placement_.SetLevel(level); }

  uint64_t digest() const override;
  raft::Planner& planner() override { return *this; }

 private:
  void BeginTerm(raft::Term term) override { placement_planner_.BeginTerm(term); }
  void EndTerm() override { placement_planner_.EndTerm(); }
  size_t Plan(raft::LogIndex index, absl::Span<const absl::string_view> requests,
              memory::Buffer& payload) override;

  Tally& tally_;
  PlacementStateMachine placement_;
  raft::LogClock::TimePoint now_;  // a second later for each entry that is planned
  PlacementPlanner placement_planner_;
  raft::PassThroughPlanner registers_planner_;
  RandomRequests requests_;
  std::optional<RuleChecker> rules_;  // from the first entry of level 2 after a start or restore
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_
