// The service's planner and state machine under the checker that embedders use.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "raft/testing/state_machine_checker.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

struct CheckedService {
  raft::LogClock::TimePoint now{};
  PlacementStateMachine machine{{.checkpoint_interval = 4}};
  PlacementPlanner planner{machine, {.clock = [this] { return now += std::chrono::seconds(1); }}};
};

raft::CheckedReplica CreateCheckedService() {
  const auto service = std::make_shared<CheckedService>();
  return {.state_machine = {service, &service->machine}, .planner = {service, &service->planner}};
}

TEST(CheckedServiceTest, PassesTheCheckerAtEveryLevel) {
  for (uint64_t seed = TestSeed(); seed < TestSeed() + uint64_t{4}; ++seed) {
    RandomRequests plain(seed, RandomRequests::Clients::kMixed);
    RandomRequests rich(seed, RandomRequests::Clients::kLevel3);
    const auto next_request = [&](memory::SplitMix&, raft::FeatureLevel level) {
      std::string request;
      while (request.empty()) request = (level.state_machine == 0 ? plain : rich).Next();
      return request;
    };
    EXPECT_EQ(raft::CheckStateMachine({.create = CreateCheckedService,
                                       .next_request = next_request,
                                       .seed = seed,
                                       .config = {.async_planning = true},
                                       .replay_delay = absl::Seconds(seed == TestSeed() ? 1 : 0)}),
              absl::OkStatus());
  }
}

}  // namespace
}  // namespace blixard::scheduler
