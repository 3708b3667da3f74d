// The placement service's state in the simulated world: beside the registers whose history is
// checked, every entry carries a few requests that its leader planned, and every check of the
// states covers both.
#ifndef BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_
#define BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/simulation/combined_machine.h"
#include "tests/scheduler/simulation/rule_checker.h"

namespace blixard::scheduler {

// What came of the requests, over all replicas and worlds.
struct Tally : std::map<OutcomeCode, uint64_t> {
  uint64_t checked_decisions = 0;
};

class PlacementPassenger final : public CombinedMachine {
 public:
  // `tally` outlives it. Leaders of equal seeds plan equal requests.
  PlacementPassenger(uint64_t seed, Tally& tally);

 private:
  memory::Buffer PlanPlacement(raft::LogIndex index) override;
  void ApplyPlacement(raft::EntryId id, absl::string_view entry) override;
  void OnRestore() override { rules_.reset(); }

  Tally& tally_;

  raft::LogClock::TimePoint now_;  // a second later for each entry that is planned

  RandomRequests requests_;
  std::optional<RuleChecker> rules_;  // from the first entry after a start or restore
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_SIMULATION_PLACEMENT_PASSENGER_H_
