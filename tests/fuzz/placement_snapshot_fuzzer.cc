// The placement service's state in a snapshot (scheduler/replicated/machine/state_snapshot.h).
#include <glog/logging.h>

#include <memory>
#include <string>
#include <vector>

#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/state_machine.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/legacy/command_codec.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/state_image.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::fuzz {
namespace {

using scheduler::PlacementStateMachine;

const scheduler::PlacementOptions kOptions = {
    .limits = {.max_nodes = 100, .max_vms = 1000, .remembered_requests = 20},
    .checkpoint_interval = 4};

class NoOutcomes : public raft::OutcomeSink {
 public:
  void Set(size_t, absl::string_view) override {}
};

std::string Written(PlacementStateMachine& machine) {
  raft::MemorySink sink;
  CHECK(machine.Freeze()->WriteTo(sink).ok());
  return sink.bytes();
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  PlacementStateMachine machine(kOptions);
  raft::MemorySource source{std::string(bytes)};
  if (!machine.Restore(source).ok()) return;
  const std::string written = Written(machine);
  if (bytes[7] == scheduler::kRecordStateFormat) {
    // Protocol Buffers have several encodings, so it is the rewritten snapshot that must be stable.
    raft::MemorySource again{written};
    CHECK(machine.Restore(again).ok() && Written(machine) == written);
  } else {
    CHECK(written == bytes) << "a state has two snapshots";
  }
  machine.Read([](const scheduler::ClusterState& state, raft::LogIndex) {
    CHECK(state.digest() == state.ComputeDigestFromScratch());
  });
}

std::vector<std::string> Seeds() {
  PlacementStateMachine machine(kOptions);
  std::vector<std::string> seeds = {Written(machine)};
  NoOutcomes outcomes;
  const auto apply = [&](uint64_t index, const memory::Buffer& payload) {
    machine.Apply({.term = {1}, .index = {index}}, payload.view(), outcomes);
    seeds.push_back(Written(machine));
  };
  apply(2, scheduler::PayloadOf({scheduler::RegisterNode(1, "n1"), scheduler::CreateVm(2, "a")}));
  apply(8, scheduler::PayloadOf({scheduler::RegisterNode(3, "n2"), scheduler::CreateVm(4, "b"),
                                 scheduler::DeleteVm(5, "a")}));
  machine.SetLevel({.raft = 1, .state_machine = 1});
  seeds.push_back(Written(machine));
  scheduler::Command with_terms = scheduler::DeleteVm(7, "b");
  with_terms.terms = {.answered_through = {6}, .repeat_seconds = 30};
  memory::Buffer timed = memory::BufferPool::Default().Acquire(1024).value();
  scheduler::CommandWriter writer(timed, raft::LogTime{20});
  writer.Append(scheduler::RegisterNode(6, "n3"));
  writer.Append(with_terms);
  apply(12, timed);

  // Everything that requests can say.
  scheduler::PlacementPlanner planner(machine);
  planner.BeginTerm({2});
  scheduler::RandomRequests requests(1, scheduler::RandomRequests::Clients::kModern);
  for (uint64_t index = 13; index < 103; ++index) {
    if (index == 93) {
      seeds.push_back(Written(machine));
      machine.SetLevel({.raft = 1, .state_machine = 2});
    }
    const std::string request = requests.Next();
    const absl::string_view view = request;
    memory::Buffer payload = memory::BufferPool::Default().Acquire(16'384).value();
    planner.Plan({index}, {&view, 1}, payload);
    machine.Apply({.term = {2}, .index = {index}}, payload.view(), outcomes);
  }
  seeds.push_back(Written(machine));
  return seeds;
}

}  // namespace blixard::fuzz
