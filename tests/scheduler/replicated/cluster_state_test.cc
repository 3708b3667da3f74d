#include "scheduler/replicated/store/cluster_state.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "scheduler/replicated/legacy/mutators.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

constexpr ClusterLimits kLimits = {.remembered_requests = 8};

NodeId AddPlainNode(ClusterState& state, const std::string& name, const Resources& capacity) {
  return state.AddNode({.name = name, .capacity = capacity}).value();
}

void AddPlainVm(ClusterState& state, absl::string_view name, const VmPlacement& placement) {
  const LegacyMutators mutators(state);
  const VmSpec vm = {.resources = placement.resources};
  mutators.PutVm(name, mutators.Resolve({.vm = vm}).value(), {}, placement);
}

void RecordOutcome(ClusterState& state, uint64_t sequence, OutcomeCode code) {
  state.Record({.op = CommandOp::kDeleteVm, .request_id = RequestOf(sequence), .name = "x"},
               {.code = code});
}

// Two nodes, two VMs.
void FillSmall(ClusterState& state) {
  state.RaiseTo(kNewestLevel);
  AddPlainVm(
      state, "a",
      {.id = VmId{1}, .node = AddPlainNode(state, "n1", kNodeCapacity), .resources = kVmSize});
  AddPlainVm(
      state, "b",
      {.id = VmId{2}, .node = AddPlainNode(state, "n2", kNodeCapacity), .resources = kVmSize});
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
      [](ClusterState& state) { AddPlainNode(state, "n3", kNodeCapacity); },
      [](ClusterState& state) { AddPlainNode(state, "n4", kNodeCapacity); },
      [](ClusterState& state) { AddPlainNode(state, "n3", kVmSize); },
      delete_a,
      [](ClusterState& state) {
        AddPlainVm(state, "c", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        AddPlainVm(state, "c", {.id = VmId{3}, .node = NodeId{2}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        AddPlainVm(state, "d", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {
        AddPlainVm(state, "c",
                   {.id = VmId{3},
                    .node = NodeId{1},
                    .resources = {.vcpu_milli = 1, .memory_mib = 1, .disk_gib = 0}});
      },
      [&](ClusterState& state) {  // the same VM under a new id
        delete_a(state);
        AddPlainVm(state, "a", {.id = VmId{3}, .node = NodeId{1}, .resources = kVmSize});
      },
      [](ClusterState& state) {  // only a counter is left of it
        const NodeId node = AddPlainNode(state, "n3", kNodeCapacity);
        state.RemoveNode(node);
      },
      [](ClusterState& state) { RecordOutcome(state, 9, OutcomeCode::kOk); },
      [](ClusterState& state) { RecordOutcome(state, 8, OutcomeCode::kOk); },
      [](ClusterState& state) { RecordOutcome(state, 9, OutcomeCode::kConflict); }};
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
  ClusterState state(kLimits);
  state.RaiseTo(kNewestLevel);
  for (uint64_t i = 1; i <= 5; ++i) {
    state.Record({.op = CommandOp::kDeleteVm,
                  .request_id = RequestOf(i),
                  .terms = {.answered_through = {i - 1}, .repeat_seconds = 30},
                  .name = "x"},
                 {.code = OutcomeCode::kNotFound});
    EXPECT_EQ(state.digest(), state.ComputeDigestFromScratch());
  }
  EXPECT_FALSE(state.remembered().Find(ToRaft(RequestOf(4)), {}) !=
               raft::RememberedRequests::kNoRow);
  EXPECT_TRUE(state.remembered().Find(ToRaft(RequestOf(5)), {}) !=
              raft::RememberedRequests::kNoRow);
}

TEST(ClusterStateTest, PlacementsAndRequestsHaveDigestsOfTheirOwn) {
  ClusterState state(kLimits);
  ASSERT_NO_FATAL_FAILURE(FillSmall(state));
  const StateDigest placements = state.placement_digest();
  const StateDigest requests = state.digest_parts().requests;
  RecordOutcome(state, 9, OutcomeCode::kOk);
  EXPECT_EQ(state.placement_digest(), placements);
  EXPECT_FALSE(state.digest_parts().requests == requests);
  StateDigest sum = state.placement_digest();
  EXPECT_EQ(state.digest(), sum += state.digest_parts().requests);
  EXPECT_EQ(state.digest(), state.digest_parts().Sum());
}

TEST(ClusterStateTest, PartsTellWhatChanged) {
  ClusterState state(kLimits);
  ASSERT_NO_FATAL_FAILURE(FillSmall(state));
  const DigestParts before = state.digest_parts();
  RecordOutcome(state, 9, OutcomeCode::kOk);
  const DigestParts recorded = state.digest_parts();
  EXPECT_EQ(recorded.nodes, before.nodes);
  EXPECT_EQ(recorded.vms, before.vms);
  EXPECT_FALSE(recorded.requests == before.requests);
  // Moved by hand to another node of the same size: what is used on both changes too.
  state.RemoveVm("a", *state.FindVm("a"));
  AddPlainVm(state, "a", {.id = VmId{3}, .node = NodeId{2}, .resources = kVmSize});
  EXPECT_FALSE(state.digest_parts().nodes == recorded.nodes);
  EXPECT_FALSE(state.digest_parts().vms == recorded.vms);
  EXPECT_EQ(state.digest_parts().requests, recorded.requests);
}

TEST(ClusterStateDeathTest, LimitsBeyondTheTablesStopTheProcess) {
  EXPECT_DEATH(ClusterState({.max_nodes = kMaxNodesAtLevel0 + 1}), "max_nodes");
  EXPECT_DEATH(ClusterState({.max_vms = VmTable::kMaxVms + 1}), "max_vms");
}

}  // namespace
}  // namespace blixard::scheduler
