// The log carries complete decisions.
#include <glog/logging.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/leader/what_if.h"
#include "scheduler/replicated/store/spec_cache.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/simulation/rule_checker.h"

namespace blixard::scheduler {
namespace {

using enum OutcomeCode;

// A leader with the node "n", which has two NUMA cells and two GPUs.
class DecisionsTest : public testing::Test, public raft::OutcomeSink {
 protected:
  explicit DecisionsTest(PlannerOptions options = {}) : planner_(machine_, std::move(options)) {
    planner_.BeginTerm({1});
    const NodeSpec node = {
        .name = "n", .capacity = {8, 8}, .cells = {{4, 4}, {4, 4}}, .devices = {{"T4", 2}}};
    std::string traits;
    EncodeTraits(node, traits);
    Apply(Plan(
        Encode({.op = RequestOp::kAddNode, .name = "n", .resources = {8, 8}, .body = traits})));
  }

  void Set(size_t /*position*/, absl::string_view outcome) override {
    outcome_ = std::string(outcome);
  }

  std::string Encode(Request request) {
    request.id = {.client_id = 99, .sequence = ++sequence_};
    std::string bytes;
    EncodeRequest(request, &bytes);
    return bytes;
  }

  std::string Gang(const std::vector<std::string>& names,
                   const VmSpec& vm = {.resources = {1, 1}}) {
    std::string needs, body;
    EncodeNeeds({.vm = vm}, needs);
    VmBatchWriter writer(names.size(), names.size(), body);
    for (const std::string& name : names)
      writer.Add({.name = name, .resources = vm.resources, .needs = needs});
    return Encode({.op = RequestOp::kPlaceVms, .body = body});
  }

  memory::Buffer Plan(absl::string_view request) {
    memory::Buffer payload = memory::BufferPool::Default().Acquire(1 << 16).value();
    planner_.Plan(++planned_, {request}, payload);
    return payload;
  }

  // The entry of a leader with other rules, or with a fault.
  memory::Buffer PlanAndEdit(absl::string_view request,
                             absl::FunctionRef<void(stored::Vm&)> edit_last) {
    memory::Buffer payload = Plan(request);
    stored::EntryHeader header;
    stored::Decision decision;
    EntryReader reader(payload.view());
    CHECK(reader.Next(header) && reader.Next(decision));
    edit_last(*decision.mutable_added_vms()->rbegin());
    BeginEntry(header, payload);
    AppendDecision(decision, payload);
    return payload;
  }

  OutcomeCode Apply(const memory::Buffer& payload) {
    machine_.Apply({.term = {1}, .index = ++applied_}, payload.view(), *this);
    return static_cast<OutcomeCode>(outcome_.front());
  }

  BatchResults results() const {
    return BatchResults(absl::string_view(outcome_).substr(kOutcomeBytes));
  }
  VmPlacement Find(const char* name) const {
    return machine_.Read(
        [&](const ClusterState& state, auto) { return state.FindVm(name).value(); });
  }

  PlacementStateMachine machine_{{}};
  PlacementPlanner planner_;
  raft::LogIndex planned_, applied_;
  uint64_t sequence_ = 0;
  std::string outcome_;
};

TEST_F(DecisionsTest, ApplyBooksTheLoggedCellsGpusAndAmounts) {
  const VmSpec spec = {.resources = {1, 1}, .cells = 1, .devices = {.count = 1}};
  ASSERT_EQ(Apply(PlanAndEdit(Gang({"a"}, spec),
                              [](stored::Vm& vm) {
                                EXPECT_TRUE(vm.cells() == 1 && vm.gpus() == 1);
                                vm.set_cells(2);
                                vm.set_gpus(2);
                              })),
            kOk);
  EXPECT_EQ(Find("a").holding(), (Holding{.node = NodeId{1}, .devices = 2, .cells = 2}));
  ASSERT_EQ(Apply(PlanAndEdit(Gang({"b"}), [](stored::Vm& vm) { vm.set_vcpu_milli(100); })), kOk);
  EXPECT_EQ(Find("b").resources.vcpu_milli, 100U);
}

TEST_F(DecisionsTest, ADecisionForAnotherStateChangesNothing) {
  using Edit = void (*)(stored::Vm&);
  for (const Edit edit : std::vector<Edit>{
           [](stored::Vm& vm) { vm.set_node(2); },
           [](stored::Vm& vm) { vm.set_node_registration(2); },
           [](stored::Vm& vm) { vm.set_vcpu_milli(0); }, [](stored::Vm& vm) { vm.set_name("a"); },
           [](stored::Vm& vm) { vm.set_gpus(4); }, [](stored::Vm& vm) { vm.set_needs(9); }}) {
    const raft::LogIndex before = applied_;
    EXPECT_EQ(Apply(PlanAndEdit(Gang({"a", "b"}), edit)), kConflict);
    EXPECT_EQ(machine_.Summary().vms, 0U);
    machine_.ReadChanges(before, [](const StateChange&) {
      ADD_FAILURE() << "a watch sees the change";
      return true;
    });
  }
  EXPECT_EQ(Apply(Plan(Gang({"a", "b"}))), kOk);
}

TEST_F(DecisionsTest, EntriesBuiltOnAConflictFailAndTheLeaderRecovers) {
  const std::string request = Gang({"a"});
  const memory::Buffer faulty = PlanAndEdit(request, [](stored::Vm& vm) { vm.set_node(2); });
  const memory::Buffer in_flight =
      Plan(Encode({.op = RequestOp::kRegisterNode, .name = "m", .resources = {1, 1}}));
  EXPECT_EQ(Apply(faulty), kConflict);
  const memory::Buffer retry = Plan(request);
  EXPECT_EQ(Apply(in_flight), kConflict);
  const memory::Buffer next = Plan(Gang({"b"}));
  EXPECT_EQ(Apply(retry), kOk);
  EXPECT_EQ(Apply(next), kOk);
  EXPECT_EQ(machine_.Summary().vms, 2U);
  EXPECT_EQ(planner_.planned().ledger().fleet().size(), 1U);
}

TEST_F(DecisionsTest, TheLeaderKeepsTheMeasuredLoadAfterAConflict) {
  const auto load = std::make_shared<const LoadSummary>();
  planner_.SetLoad(load);
  EXPECT_EQ(Apply(PlanAndEdit(Gang({"a"}), [](stored::Vm& vm) { vm.set_node(2); })), kConflict);
  EXPECT_EQ(Apply(Plan(Gang({"b"}))), kOk);
  EXPECT_EQ(planner_.planned().engine().policy_state.load, load);
}

TEST_F(DecisionsTest, AFailedGangUsesNoVmIds) {
  EXPECT_EQ(Apply(Plan(Gang({"a", "b", "c"}, {.resources = {4, 4}}))), kNoFit);
  EXPECT_EQ(results().at(2).misfit, Misfit::kVcpu);
  EXPECT_EQ(Apply(Plan(Gang({"a"}))), kOk);
  EXPECT_EQ(Find("a").id, VmId{1});
}

TEST_F(DecisionsTest, ADryRunPredictsEveryBatchAndARestoredReplicaKeepsUp) {
  constexpr uint64_t kSeed = 3;
  RandomRequests requests(kSeed, RandomRequests::Clients::kLevel3);
  PlacementStateMachine follower({.cache_bytes = 0});
  size_t placed = 0;
  for (int step = 0; step < 3000; ++step) {
    SCOPED_TRACE(testing::Message() << "seed " << kSeed << ", step " << step);
    if (step % 100 == 0) {
      raft::MemorySink snapshot;
      ASSERT_TRUE(machine_.Freeze()->WriteTo(snapshot).ok());
      raft::MemorySource source{snapshot.bytes()};
      ASSERT_EQ(follower.Restore(source), absl::OkStatus());
    }
    const std::string bytes = requests.Next();
    const absl::StatusOr<Request> request = DecodeRequest(bytes);
    if (!request.ok()) continue;
    std::vector<VmResult> predicted;
    if (request->op == RequestOp::kPlaceVms)
      predicted = WhatIf(planner_).PlaceVms(*request, [] { return false; }).vms;
    const memory::Buffer entry = Plan(Encode(*request));
    Apply(entry);
    follower.Apply({.term = {1}, .index = applied_}, entry.view(), *this);
    ASSERT_EQ(follower.Summary().digest, machine_.Summary().digest);
    for (size_t i = 0; i < predicted.size(); ++i) {
      ASSERT_EQ(results().at(i).code, predicted[i].code);
      ASSERT_EQ(results().at(i).node, ShownNode(planner_.planned(), predicted[i].node));
      placed += predicted[i].code == kOk;
    }
  }
  EXPECT_GT(placed, 50U);
}

TEST_F(DecisionsTest, RandomRequestsBreakNoRule) {
  RuleChecker rules =
      machine_.Read([](const ClusterState& state, auto) { return RuleChecker(state); });
  RandomRequests requests(/*seed=*/5, RandomRequests::Clients::kLevel3);
  size_t checked = 0;
  for (int step = 0; step < 20'000; ++step) {
    const memory::Buffer entry = Plan(requests.Next());
    checked += rules.Follow(entry.view());
    ASSERT_NE(Apply(entry), kConflict) << "step " << step;
  }
  EXPECT_GT(checked, 1000U);
}

TEST_F(DecisionsTest, EveryTruncatedSnapshotIsRejected) {
  ASSERT_EQ(Apply(Plan(Gang({"a", "b"}))), kOk);
  raft::MemorySink snapshot;
  ASSERT_TRUE(machine_.Freeze()->WriteTo(snapshot).ok());
  ASSERT_EQ(snapshot.bytes().substr(0, 8), "BXSTATE\x03");
  for (size_t size = 0; size < snapshot.bytes().size(); size += 7) {
    raft::MemorySource source{snapshot.bytes().substr(0, size)};
    EXPECT_TRUE(absl::IsDataLoss(machine_.Restore(source))) << size;
  }
}

class TinyBudgetTest : public DecisionsTest {
 protected:
  TinyBudgetTest() : DecisionsTest({.scheduler = {.work_per_request = 1}}) {}
};

TEST_F(TinyBudgetTest, NoMemberOfADeferredGangIsReportedAsNoFit) {
  const std::string gang = Gang({"a", "b", "c"});
  for (const char* attempt : {"first", "retry"}) {
    Apply(Plan(gang));
    ASSERT_EQ(results().size(), 3U);
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(results().at(i).code, kConflict) << attempt;
  }
  EXPECT_EQ(machine_.Summary().vms, 0U);
}

TEST(SpecCacheTest, AcceptsExactlyWhatTheDecoderAccepts) {
  SpecCache cache(1 << 20);
  for (const uint32_t cells : {0, 1}) {
    std::string valid;
    EncodeNeeds({.vm = {.resources = {1, 1}, .cells = cells}, .lifetime_s = 1}, valid);
    ASSERT_TRUE(cache.IsValid(valid));
    for (size_t bit = 0; bit < 8 * valid.size(); ++bit) {
      std::string bytes = valid;
      bytes[bit / 8] ^= static_cast<char>(1 << bit % 8);
      const absl::StatusOr<VmNeeds> needs = DecodeNeeds(bytes);
      const std::optional<DecodedVm> vm = cache.Decode({}, bytes);
      ASSERT_EQ(vm.has_value(), needs.ok()) << "bit " << bit;
      if (!vm) continue;
      EXPECT_TRUE(vm->config().spec == needs->vm && vm->config().lifetime_s == needs->lifetime_s);
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
