// The checks of a VM's transitions, and what follows when one fails.
#include <string>
#include <vector>

#include "scheduler/replicated/lifecycle/editor/vm_transitions.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

struct VmSketch {
  stored::VmState observed = stored::VM_RUNNING;
  uint64_t generation = 1;
  bool stopped = false;
  std::optional<stored::Migration::Phase> phase{};
  uint32_t node = 1;
  uint32_t target = 2;
  uint64_t down_generation = 0;
  uint64_t preempted_by = 0;

  stored::VmRecord ToRecord() const {
    stored::VmRecord vm;
    vm.set_observed(observed);
    vm.set_generation(generation);
    vm.set_stopped(stopped);
    vm.set_node(node);
    vm.set_down_generation(down_generation);
    vm.set_preempted_by(preempted_by);
    if (phase) vm.mutable_migration()->set_phase(*phase);
    if (phase) vm.mutable_migration()->set_target(target);
    return vm;
  }
};

TEST(VmTransitionsTest, AcceptsOnlyTheDocumentedChanges) {
  using enum stored::VmState;
  using Phase = stored::Migration;
  struct Case {
    std::string name;
    VmSketch before;
    VmSketch after;
    std::string broken{};
  };
  const VmSketch odd = {.phase = Phase::QUEUED, .down_generation = 9, .preempted_by = 7};
  const VmSketch sending = {.phase = Phase::TRANSFER};
  const std::vector<Case> cases = {
      {"start", {VM_STOPPED, 1, true}, {VM_STARTING, 2}},
      {"start under the old order", {VM_STOPPED, 1, true}, {VM_STOPPED, 1}, "new generation"},
      {"stop under the old order", {}, {VM_STOPPING, 1, true}, "new generation"},
      {"move under the old order", {}, {.node = 2}, "new generation"},
      {"boot", {VM_STARTING}, {}},
      {"stale copy", {.generation = 2}, {}, "must not fall"},
      {"confirmation", {VM_FAILED}, {.observed = VM_FAILED, .down_generation = 2}},
      {"stale confirmation", {VM_FAILED}, {.observed = VM_FAILED, .down_generation = 1}, "down"},
      {"confirmation while running", {}, {.down_generation = 2}, "down"},
      {"early abort", {.phase = Phase::PREPARE}, {.generation = 2}},
      {"abort without reports", sending, {.generation = 2}, "phases"},
      {"step back", sending, {.generation = 2, .phase = Phase::PREPARE}, "phases"},
      {"other target", sending, {.phase = Phase::TRANSFER, .target = 3}, "target"},
      {"migrating victim", sending, {.phase = Phase::TRANSFER, .preempted_by = 7}, "both"},
      {"stored oddity stays", odd, odd},
      {"stop restored from a migration", {.stopped = true}, {VM_STOPPED, 1, true}},
      {"start restored from a migration", {VM_STOPPING}, {}},
  };
  for (const Case& c : cases) {
    const std::string broken(CheckTransition({}, c.before.ToRecord(), c.after.ToRecord()));
    EXPECT_EQ(broken.empty(), c.broken.empty()) << c.name << ": " << broken;
    EXPECT_THAT(broken, testing::HasSubstr(c.broken)) << c.name;
  }
}

TEST(VmTransitionsTest, VmLeavesOnlyWhenDownOrMigrated) {
  const auto may_leave = [](const VmSketch& vm) {
    return CheckDeparture({}, vm.ToRecord(), NodeId{2}).empty();
  };
  EXPECT_TRUE(may_leave({stored::VM_STOPPED}));
  EXPECT_FALSE(may_leave({stored::VM_STOPPING}));
  EXPECT_TRUE(may_leave({.phase = stored::Migration::SETTLE_TARGET}));
  EXPECT_FALSE(may_leave({.phase = stored::Migration::SETTLE_TARGET, .target = 3}));
  EXPECT_FALSE(may_leave({.phase = stored::Migration::TRANSFER}));
}

TEST(VmTransitionsDeathTest, FailedCheckAbortsByDefault) {
  SimulatedHosts hosts;
  TestCluster cluster(hosts, "", {.inject_failure = [](absl::string_view) { return true; }});
  cluster.Do(calls::AddNode({.name = "a", .capacity = Size(1)}));
  EXPECT_DEATH(cluster.Try(calls::Submit("v")), "invalid transition of VM");
}

class RefusedTransitionTest : public LifecycleTest {
 protected:
  RefusedTransitionTest()
      : LifecycleTest({.aborts = false, .inject_failure = [this](absl::string_view vm) {
                         return vm == faulty_vm_ || --checks_until_failure_ == 0;
                       }}) {}

  void ExpectAtRestAfter(uint64_t failures) const {
    EXPECT_EQ(planner().invalid_transitions(), failures);
    EXPECT_FALSE(planner().GetControllerStatus().has_work);
  }

  std::string faulty_vm_;
  int checks_until_failure_ = 0;
};

TEST_F(RefusedTransitionTest, CommandIsRolledBackAsAWhole) {
  AddHosts("a", 2);
  faulty_vm_ = "bad";
  ExpectRefused(calls::SubmitGang({"good", "bad"}, {}), OutcomeCode::kUnsuitable, "internal check");
  ExpectAtRestAfter(1);
  Boot("good", {.vcpus = 2});
  ExpectRunsOnlyOn("good", "a");
}

TEST_F(RefusedTransitionTest, RecoveryGoesOnWithOtherVmsAndBacksOff) {
  AddHosts("ab");
  Boot("bad", {.vcpus = 2, .node = "a"});
  Boot("good", {.node = "a"});
  faulty_vm_ = "bad";
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(30);
  ExpectRunsOnlyOn("good", "b");
  ExpectBlocked(recovery, "bad", "internal check");
  ExpectAtRestAfter(2);  // marking it as down, and moving it
  Wait(120);
  ExpectAtRestAfter(4);
  faulty_vm_.clear();
  Wait(60);
  ExpectRunsOnlyOn("bad", "b");
  EXPECT_EQ(Op(recovery).state(), stored::Operation::SUCCEEDED);
}

TEST_F(RefusedTransitionTest, PendingRequestDoesNotHoldUpEqualOnes) {
  const uint64_t request = Do(calls::Submit("bad", {.wait = true}));
  Do(calls::Submit("good", {.wait = true}));
  faulty_vm_ = "bad";
  AddNodes("a", 2);
  Wait(5);
  EXPECT_EQ(NodeOf("good"), "a");
  ExpectBlocked(request, "", "internal check");
  ExpectAtRestAfter(1);
  faulty_vm_.clear();
  Wait(60);
  EXPECT_EQ(NodeOf("bad"), "a");
}

TEST_F(RefusedTransitionTest, RefusedExpiryDoesNotSpin) {
  AddNodes("a", 1);
  Do(calls::Submit("victim", {.priority = -1, .preemptible = true}));
  const uint64_t request =
      Do(calls::Submit("v", {.wait = true, .wait_seconds = 5, .preempt = true}));
  faulty_vm_ = "victim";
  ExpectRefused(calls::Delete("v"), OutcomeCode::kUnsuitable, "internal check");
  Wait(30);
  ExpectAtRestAfter(2);
  faulty_vm_.clear();
  Wait(60);
  EXPECT_EQ(Op(request).state(), stored::Operation::FAILED);
}

TEST_F(RefusedTransitionTest, ReportStillCountsForOtherGuests) {
  AddHosts("a");
  Do(calls::SubmitGang({"bad", "good"}, {}));
  faulty_vm_ = "bad";
  Wait(5);
  ExpectRunsOnlyOn("good", "a");
  EXPECT_EQ(Status("bad").observed, stored::VM_STARTING);
}

TEST_F(RefusedTransitionTest, DryRunPredictsTheRefusal) {
  AddHosts("ab");
  Boot("bad", {.node = "a"});
  faulty_vm_ = "bad";
  EXPECT_THAT(DryRun(calls::Drain("a")).message, testing::HasSubstr("internal check"));
  faulty_vm_.clear();
  EXPECT_EQ(DryRun(calls::Drain("a")).effects.size(), 1U);
}

class RefusedStepTest : public RefusedTransitionTest, public testing::WithParamInterface<int> {};

TEST_P(RefusedStepTest, DrainAndPreemptionSurviveARefusalAtAnyStep) {
  AddHosts("abc", 2);
  Boot("v", {.node = "a"});
  Boot("w", {.node = "a"});
  Boot("victim", {.vcpus = 2, .node = "c", .priority = -1, .preemptible = true});
  Do(calls::Submit("urgent", {.vcpus = 2, .node = "c", .wait = true, .preempt = true}));
  checks_until_failure_ = GetParam();
  const uint64_t drain = Do(calls::Drain("a"));
  Wait(20);
  for (auto& [name, host] : hosts.all()) host.agent = {};  // repeats a refused report
  Wait(70);
  ExpectAtRestAfter(1);
  EXPECT_EQ(Op(drain).state(), stored::Operation::SUCCEEDED);
  ExpectRunsOnlyOn("v", "b");
  ExpectRunsOnlyOn("w", "b");
  ExpectRunsOnlyOn("urgent", "c");
}

INSTANTIATE_TEST_SUITE_P(Checks, RefusedStepTest, testing::Range(1, 25));

}  // namespace
}  // namespace blixard::scheduler::lifecycle
