// The service's planner and state machine under the checker that embedders use.
#include <glog/logging.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "raft/testing/state_machine_checker.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

struct CheckedService {
  raft::LogClock::TimePoint now{};
  PlacementStateMachine machine{{.checkpoint_interval = 4}};
  PlacementPlanner planner{machine, {.clock = [this] { return now += std::chrono::seconds(1); }}};
};

// The checker saves a replica before its first entry, and only an upgraded state can be saved.
std::string EmptyBackup() {
  ClusterState state({}, SchedulerOptions().cache_bytes);
  UpgradeState(state);
  raft::MemorySink sink;
  CHECK(WriteState({.cluster = state.Freeze(), .checkpoints = CheckpointRing(4)}, sink).ok());
  return sink.bytes();
}

raft::CheckedReplica CreateCheckedService() {
  const auto service = std::make_shared<CheckedService>();
  raft::MemorySource source(EmptyBackup());
  CHECK(service->machine.Restore(source).ok());
  return {.state_machine = {service, &service->machine}, .planner = {service, &service->planner}};
}

TEST(CheckedServiceTest, PassesTheChecker) {
  for (uint64_t seed = TestSeed(); seed < TestSeed() + uint64_t{4}; ++seed) {
    RandomRequests rich(seed, RandomRequests::Clients::kLevel3);
    const auto next_request = [&](memory::SplitMix&, raft::FeatureLevel) {
      std::string request;
      while (request.empty()) request = rich.Next();
      return request;
    };
    EXPECT_EQ(raft::CheckStateMachine({.create = CreateCheckedService,
                                       .next_request = next_request,
                                       .seed = seed,
                                       .config = {.async_planning = true},
                                       .replay_delay = absl::Seconds(seed == TestSeed() ? 1 : 0),
                                       .runs = 1}),
              absl::OkStatus());
  }
}

}  // namespace
}  // namespace blixard::scheduler
