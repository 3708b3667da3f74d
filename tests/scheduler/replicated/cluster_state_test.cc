#include "scheduler/replicated/store/cluster_state.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "scheduler/replicated/legacy/judge.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

constexpr ClusterLimits kLimits = {.remembered_requests = 8};

// Two nodes, two VMs.
void FillSmall(ClusterState& state) {
  for (const Command& command : {RegisterNode(1, "n1"), RegisterNode(2, "n2"), CreateVm(3, "a"),
                                 CreateVm(4, "b", {.node = 2, .registration = 2})}) {
    ASSERT_EQ(Execute(command, state).code, OutcomeCode::kOk);
  }
}

TEST(ClusterStateTest, EqualHistoriesGiveEqualDigests) {
  ClusterState left(kLimits), right(kLimits);
  EXPECT_EQ(left.digest(), right.digest());
  FillSmall(left);
  FillSmall(right);
  EXPECT_EQ(left.digest(), right.digest());
  EXPECT_EQ(left.digest(), left.ComputeDigestFromScratch());
}

// Each change on top of the same small state; all digests must differ from it and from one another.
TEST(ClusterStateTest, AnySingleChangeGivesAnotherDigest) {
  const auto delete_a = [](ClusterState& state) { state.RemoveVm("a", *state.FindVm("a")); };
  const std::vector<std::function<void(ClusterState&)>> changes = {
      [](ClusterState&) {},
      [](ClusterState& state) { Legacy(state).AddNode("n3", kNodeCapacity); },
      [](ClusterState& state) { Legacy(state).AddNode("n4", kNodeCapacity); },
      [](ClusterState& state) { Legacy(state).AddNode("n3", kVmSize); },
      delete_a,
      [](ClusterState& state) {
        Legacy(state).CreateVm("c", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        Legacy(state).CreateVm("c", {.id = VmId{3}, .node = NodeId{2}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        Legacy(state).CreateVm("d", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        Legacy(state).CreateVm("c",
                               {.id = VmId{3},
                                .node = NodeId{1},
                                .resources = {.vcpu_milli = 1, .memory_mib = 1, .disk_gib = 0}});
      },
      [&](ClusterState& state) {  // the same VM under a new id
        delete_a(state);
        Legacy(state).CreateVm("a", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {  // only a counter is left of it
        const NodeId node = Legacy(state).AddNode("n3", kNodeCapacity);
        state.RemoveNode(node);
      },
      [](ClusterState& state) { state.RecordOutcome(RequestOf(9), {.code = OutcomeCode::kOk}); },
      [](ClusterState& state) { state.RecordOutcome(RequestOf(8), {.code = OutcomeCode::kOk}); },
      [](ClusterState& state) {
        state.RecordOutcome(RequestOf(9), {.code = OutcomeCode::kConflict});
      }};
  std::vector<StateDigest> digests;
  for (const auto& change : changes) {
    ClusterState state(kLimits);
    ASSERT_NO_FATAL_FAILURE(FillSmall(state));
    change(state);
    EXPECT_EQ(state.digest(), state.ComputeDigestFromScratch()) << "change " << digests.size();
    for (size_t other = 0; other < digests.size(); ++other) {
      EXPECT_FALSE(digests[other] == state.digest())
          << "changes " << other << " and " << digests.size();
    }
    digests.push_back(state.digest());
  }
}

TEST(ClusterStateTest, ForgettingARequestChangesTheDigest) {
  ClusterState state({.remembered_requests = 2});
  for (uint64_t i = 1; i <= 5; ++i) {
    state.RecordOutcome(RequestOf(i), {.code = OutcomeCode::kNotFound});
    EXPECT_EQ(state.digest(), state.ComputeDigestFromScratch());
  }
  EXPECT_FALSE(state.FindOutcome(RequestOf(3)).has_value());
  EXPECT_TRUE(state.FindOutcome(RequestOf(4)).has_value());
}

TEST(ClusterStateTest, PlacementsAndRequestsHaveDigestsOfTheirOwn) {
  ClusterState state(kLimits);
  ASSERT_NO_FATAL_FAILURE(FillSmall(state));
  const StateDigest placements = state.placement_digest();
  const StateDigest requests = state.requests_digest();
  state.RecordOutcome(RequestOf(9), {.code = OutcomeCode::kOk});
  EXPECT_EQ(state.placement_digest(), placements);
  EXPECT_FALSE(state.requests_digest() == requests);
  StateDigest sum = state.placement_digest();
  EXPECT_EQ(state.digest(), sum += state.requests_digest());
  EXPECT_EQ(state.digest(), state.digest_parts().Sum());
}

TEST(ClusterStateTest, PartsTellWhatChanged) {
  ClusterState state(kLimits);
  ASSERT_NO_FATAL_FAILURE(FillSmall(state));
  const DigestParts before = state.digest_parts();
  state.RecordOutcome(RequestOf(9), {.code = OutcomeCode::kOk});
  const DigestParts recorded = state.digest_parts();
  EXPECT_EQ(recorded.nodes, before.nodes);
  EXPECT_EQ(recorded.vms, before.vms);
  EXPECT_FALSE(recorded.requests == before.requests);
  // Moved by hand to another node of the same size: what is used on both changes too.
  state.RemoveVm("a", *state.FindVm("a"));
  Legacy(state).CreateVm("a", {.id = VmId{3}, .node = NodeId{2}, .resources = kVmSize});
  EXPECT_FALSE(state.digest_parts().nodes == recorded.nodes);
  EXPECT_FALSE(state.digest_parts().vms == recorded.vms);
  EXPECT_EQ(state.digest_parts().requests, recorded.requests);
}

TEST(ClusterStateDeathTest, LimitsBeyondTheTablesStopTheProcess) {
  EXPECT_DEATH(ClusterState({.max_nodes = kMaxNodesAtLevel0 + 1}), "max_nodes");
  EXPECT_DEATH(ClusterState({.max_vms = VmTable::kMaxVms + 1}), "max_vms");
  EXPECT_DEATH(ClusterState({.remembered_requests = 0}), "bound");
}

}  // namespace
}  // namespace blixard::scheduler
