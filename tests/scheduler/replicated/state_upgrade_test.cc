// States of feature levels 0 and 1 are raised to the current level, by an entry or offline.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/recording_sink.h"
#include "tests/scheduler/replicated/sample_commands.h"
#include "tests/scheduler/replicated/stored_history.h"

namespace blixard::scheduler {
namespace {

void Load(const std::string& snapshot, PlacementStateMachine& machine) {
  raft::MemorySource source(snapshot);
  ASSERT_EQ(machine.Restore(source), absl::OkStatus());
}

Outcome CommitNext(const std::string& request, PlacementStateMachine& machine) {
  return CommitEntry(machine.applied_index().value + 1, {request}, machine).at(0);
}

// As the leader's first entry.
void Upgrade(PlacementStateMachine& machine) {
  machine.SetLevel({.raft = 1, .state_machine = kOldestLevel});
  CommitNext(DeleteVm(1'000'000, "absent"), machine);
}

std::vector<std::string> ListPlacements(const PlacementStateMachine& machine) {
  std::vector<std::string> lines;
  machine.ListNodes({}, [&](const NodeDetails& node) {
    lines.push_back(testing::PrintToString(
        std::tuple(std::string(node.name.view()), node.id, node.capacity, node.used, node.traits)));
  });
  machine.ListVms({}, [&](const VmDetails& vm) {
    lines.push_back(
        testing::PrintToString(std::tuple(std::string(vm.name.view()), vm.id, vm.node, vm.resources,
                                          vm.cells, vm.devices, vm.needs, vm.labels)));
  });
  return lines;
}

class StateUpgradeTest : public testing::TestWithParam<std::string> {
 protected:
  // Calls `check` with each entry that has a snapshot, and a machine that has loaded it.
  void ForEachSnapshot(const auto& check) const {
    for (const StoredHistory::Entry& entry : history_.entries) {
      if (entry.snapshot.empty()) continue;
      SCOPED_TRACE(testing::Message() << "snapshot of entry " << entry.index);
      PlacementStateMachine machine(history_.options);
      Load(entry.snapshot, machine);
      check(entry, machine);
    }
  }

  const StoredHistory history_ = ReadStoredHistory(GetParam());
};

TEST_P(StateUpgradeTest, FirstEntryKeepsTheContentsAndAllowsSnapshots) {
  ForEachSnapshot([&](const StoredHistory::Entry&, PlacementStateMachine& machine) {
    const std::vector<std::string> before = ListPlacements(machine);
    EXPECT_TRUE(machine.awaits_members());
    EXPECT_FALSE(machine.is_upgraded());
    raft::MemorySink refused;
    EXPECT_TRUE(absl::IsFailedPrecondition(machine.Freeze()->WriteTo(refused)));
    Upgrade(machine);
    EXPECT_FALSE(machine.awaits_members());
    EXPECT_TRUE(machine.is_upgraded());
    raft::MemorySink written;
    ASSERT_EQ(machine.Freeze()->WriteTo(written), absl::OkStatus());
    PlacementStateMachine follower(history_.options);
    Load(written.bytes(), follower);
    EXPECT_EQ(ListPlacements(follower), before);
    EXPECT_EQ(follower.Summary().digest, machine.Summary().digest);
  });
}

TEST_P(StateUpgradeTest, RetriesGetTheirStoredOutcomes) {
  size_t retries = 0;
  ForEachSnapshot([&](const StoredHistory::Entry& entry, PlacementStateMachine& machine) {
    const std::vector<std::string> before = ListPlacements(machine);
    Upgrade(machine);
    for (const StoredHistory::Retry& retry : entry.retries) {
      EXPECT_EQ(CommitNext(retry.request, machine), retry.outcome);
      ++retries;
    }
    EXPECT_EQ(ListPlacements(machine), before);
  });
  EXPECT_GT(retries, 0U);
}

TEST_P(StateUpgradeTest, ABackupIsRaisedOffline) {
  ForEachSnapshot([&](const StoredHistory::Entry& entry, PlacementStateMachine& original) {
    raft::MemorySource source(entry.snapshot);
    const RestoredState backup =
        ReadState(source, {.limits = history_.options.limits,
                           .checkpoint_interval = history_.options.checkpoint_interval})
            .value();
    UpgradeState(*backup.cluster);
    raft::MemorySink written;
    ASSERT_EQ(WriteState({.cluster = backup.cluster->Freeze(),
                          .checkpoints = backup.checkpoints,
                          .applied = backup.applied},
                         written),
              absl::OkStatus());
    PlacementStateMachine restored(history_.options);
    Load(written.bytes(), restored);
    EXPECT_TRUE(restored.is_upgraded());
    EXPECT_EQ(ListPlacements(restored), ListPlacements(original));
  });
}

INSTANTIATE_TEST_SUITE_P(, StateUpgradeTest,
                         testing::Values("small", "level_0", "level_1", "level_1_limits",
                                         "level_1_rules"),
                         [](const auto& name) { return name.param; });

// The node "n1" has the ID of a node that was removed before it. The VM "a" runs on it, and the
// requests 1 and 2 have created and deleted the VM "vm".
class Level0StateTest : public testing::Test {
 protected:
  Level0StateTest() {
    Load(ReadStoredHistory("small").entries.back().snapshot, machine_);
    Upgrade(machine_);
  }

  PlacementStateMachine machine_{{}};
};

TEST_F(Level0StateTest, NodesKeepTheirIdsAndNewNodesReuseNone) {
  EXPECT_EQ(CommitNext(DeleteVm(3, "a"), machine_).node_id, NodeId{1});
  EXPECT_EQ(CommitNext(RegisterNode(4, "n2"), machine_).node_id, NodeId{3});
  EXPECT_EQ(CommitNext(RemoveNode(5, "n1"), machine_).node_id, NodeId{1});
  EXPECT_EQ(CommitNext(RegisterNode(6, "n3"), machine_).node_id, NodeId{4});
}

TEST_F(Level0StateTest, RequestsAreStillRememberedHoursLater) {
  raft::LogClock::TimePoint now;
  PlacementPlanner planner(machine_, {.clock = [&] { return now += std::chrono::hours(2); }});
  planner.BeginTerm({2});
  RecordingSink sink;
  for (const std::string& request : {DeleteVm(3, "x"), DeleteVm(4, "x"), CreateVm(1, "vm")}) {
    const raft::LogIndex index = machine_.applied_index() + 1;
    memory::Buffer payload = memory::BufferPool::Default().Acquire(4096).value();
    planner.Plan(index, {request}, payload);
    sink.Clear();
    machine_.Apply({.term = {2}, .index = index}, payload.view(), sink);
  }
  EXPECT_EQ(sink.outcomes().at(0).vm_id, VmId{1});
  EXPECT_FALSE(machine_.FindVm("vm").vm.has_value());
}

TEST(NewStateTest, WaitsForNoMemberUnlessAnEarlierReleaseHasFoundedItsGroup) {
  PlacementStateMachine machine({});
  EXPECT_FALSE(machine.is_upgraded());
  EXPECT_FALSE(machine.awaits_members());
  CommitNext(RegisterNode(1, "n1"), machine);
  EXPECT_TRUE(machine.is_upgraded());
  EXPECT_EQ(machine.level(), kOldestLevel);

  PlacementStateMachine empty({});
  empty.SetLevel({.raft = 1, .state_machine = kOldestLevel - 1});
  EXPECT_TRUE(empty.awaits_members());
  empty.SetLevel({.raft = 1, .state_machine = kOldestLevel});
  EXPECT_FALSE(empty.awaits_members());
}

}  // namespace
}  // namespace blixard::scheduler
