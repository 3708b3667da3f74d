// Applies arbitrary entries of feature level 2 to a populated state, which must stay consistent.
#include <glog/logging.h>

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/apply_entry.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"

namespace blixard::fuzz {
namespace {

constexpr scheduler::ClusterLimits kLimits = {.remembered_requests = 16};
constexpr raft::LogIndex kIndex{200};

struct Fixture : raft::OutcomeSink {
  Fixture() {
    scheduler::PlacementStateMachine machine({.limits = kLimits, .checkpoint_interval = 256});
    scheduler::PlacementPlanner planner(machine);
    scheduler::RandomRequests requests(1, scheduler::RandomRequests::Clients::kModern);
    memory::Buffer payload = memory::BufferPool::Default().Acquire(1 << 16).value();
    planner.BeginTerm({1});
    for (raft::LogIndex index{1}; index < kIndex; ++index) {
      planner.Plan(index, {requests.Next()}, payload);
      machine.Apply({.term = {1}, .index = index}, payload.view(), *this);
    }
    CHECK(machine.Freeze()->WriteTo(snapshot).ok());
    while (entries.size() < 12) {
      planner.EndTerm();
      planner.BeginTerm({1});
      planner.Plan(kIndex, {requests.Next(), requests.Next(), requests.Next()}, payload);
      entries.emplace_back(payload.view());
    }
  }
  void Set(size_t /*position*/, absl::string_view /*outcome*/) override {}

  raft::MemorySink snapshot;
  std::vector<std::string> entries;  // each follows the snapshot
};

const Fixture& GetFixture() {
  static const Fixture& fixture = *new Fixture;
  return fixture;
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  if (!scheduler::HoldsDecisions(bytes)) return;
  raft::MemorySource source{GetFixture().snapshot.bytes()};
  const auto state =
      scheduler::ReadState(source, {.limits = kLimits, .checkpoint_interval = 256}).value().cluster;
  scheduler::EntryApplier().Apply(kIndex, bytes, *state, [](auto, auto) {}).IgnoreError();
  CHECK(state->digest() == state->ComputeDigestFromScratch());
}

std::vector<std::string> Seeds() { return GetFixture().entries; }

}  // namespace blixard::fuzz
