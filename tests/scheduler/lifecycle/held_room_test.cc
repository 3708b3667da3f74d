// Room that is held for work that is certain to come.
#include <string>
#include <utility>

#include "scheduler/replicated/lifecycle/controllers/controllers.h"
#include "tests/scheduler/lifecycle/held_room_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

TEST_F(HeldRoomTest, NewVmsGetOnlyWhatASilentNodeLeaves) {
  AddHosts("ab");
  Boot("lost", {.vcpus = 6, .node = "a"});
  Silence("a");
  EXPECT_EQ(CountFitting(1), 2U);
  ExpectRefused(
      calls::Submit("new", {.vcpus = 3, .priority = 9}), OutcomeCode::kNoFit,
      "node \"a\", which is silent; once its host is powered off, run blixardctl node fence a");
  ExpectRefused(calls::SubmitGang({"x", "y", "z"}, {}), OutcomeCode::kNoFit, "held");
  ExpectRefused(calls::Reserve(3, {.wait_seconds = 99}), OutcomeCode::kUnsuitable, "held-room");
  Boot("small", {});
  Do(calls::Resize("small", Size(2)));
  EXPECT_EQ(Try(calls::Resize("small", Size(3))).code, OutcomeCode::kNoFit);
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("lost"), "b");
}

TEST_F(HeldRoomTest, NoFallbackStopsAVmThatFitsHeldRoomAfterADeletion) {
  AddHostsWithTemplate("abc");
  Boot("lost", {.vcpus = 6, .node = "a"});
  Boot("leaving", {.vcpus = 2, .node = "b"});
  Boot("drained", {.vcpus = 7, .node = "c", .template_name = "t"});
  Silence("a");
  hosts["b"].stalls_stops = true;
  Do(calls::Delete("leaving"));
  const uint64_t drain = Do(calls::Drain("c", stored::EVICTION_STOP));
  Wait(4);
  ExpectRunsOnlyOn("drained", "c");
  ExpectWaitsFor(drain, "a");
  hosts["a"].Repair();
  hosts["b"].Repair();
  Wait(kLease);
  ExpectRunsOnlyOn("drained", "b");
  EXPECT_EQ(hosts.starts("drained"), 1);
}

TEST_F(HeldRoomTest, HoldSurvivesAnElectionAndThenLapses) {
  AddHosts("ab");
  Boot("lost", {.vcpus = 8, .node = "a"});
  Silence("a");
  const uint64_t id = Do(calls::Submit("new", {.wait = true}));
  Wait(kHoldSeconds - 20);
  Do(calls::Relabel("lost"));  // log time advances with an entry
  Elect();
  Wait(2);
  ExpectWaitsFor(id, "a");
  Wait(20);
  EXPECT_EQ(NodeOf("new"), "b");
}

TEST_F(HeldRoomTest, HoldLapsesUnderANewLeaderThatIsIdle) {
  AddHosts("ab");
  Boot("lost", {.vcpus = 8, .node = "a"});
  Silence("a");
  Elect();
  Wait(kHoldSeconds + 2);
  EXPECT_EQ(Try(calls::Submit("new", {})).code, OutcomeCode::kOk);
}

TEST_F(HeldRoomTest, HoldLapsesInAMassFailure) {
  SetMassFailurePercent(40);
  AddHosts("abc");
  Boot("lost", {.vcpus = 8, .node = "a"});
  Boot("other", {.vcpus = 8, .node = "b"});
  Silence("a");
  Boot("new", {.wait = true});
  EXPECT_EQ(NodeOf("new"), "");
  Silence("b");
  EXPECT_EQ(NodeOf("new"), "c");
}

TEST_F(HeldRoomTest, NothingIsHeldForVmsThatWillNotCome) {
  AddHostsWithTemplate("ab");
  Boot("pinned", {.node = "a", .pinned = true});
  Boot("job", {.node = "a", .template_name = "t", .restart_policy = stored::GuestConfig::NEVER});
  Boot("stopped", {.node = "a"});
  Boot("deleted", {.node = "a"});
  Silence("a");
  Boot("new", {.vcpus = 8, .wait = true});
  Do(calls::Stop("stopped"));
  Wait(1);
  EXPECT_EQ(NodeOf("new"), "");
  Do(calls::Delete("deleted"));
  Wait(1);
  EXPECT_EQ(NodeOf("new"), "b");
}

TEST_F(HeldRoomTest, HoldMovesAsideForAVmThatNamesItsNode) {
  AddHosts("abc");
  Boot("lost", {.vcpus = 6, .node = "a"});
  Boot("resident", {.vcpus = 2, .node = "b"});
  Silence("a");
  EXPECT_EQ(Try(calls::Submit("x", {.vcpus = 4, .node = "b"})).code, OutcomeCode::kOk);
  EXPECT_EQ(Try(calls::Submit("y", {.vcpus = 4, .node = "c"})).code, OutcomeCode::kNoFit);
  EXPECT_EQ(Try(calls::Migrate("x", "c")).code, OutcomeCode::kOk);  // an operator ranks first
}

TEST_F(HeldRoomTest, RecoveryWaitsOnlyForAHigherPriority) {
  AddHosts("abc");
  Boot("test", {.vcpus = 8, .node = "a"});
  Boot("db", {.vcpus = 8, .node = "b", .priority = 5});
  Silence("ab");
  ExpectWaitsFor(PowerOffAndFence("a"), "b");
  Do(calls::SetPriority("test", 5));
  Wait(1);
  EXPECT_EQ(NodeOf("test"), "c");
}

TEST_F(HeldRoomTest, NodesThatAreFencedOneByOneArePackedTogether) {
  AddHosts("ab");
  AddHosts("c", 4);
  AddHosts("d", 6);
  Boot("x", {.vcpus = 3, .node = "a"});
  Boot("y", {.vcpus = 3, .node = "a"});
  Boot("z", {.vcpus = 4, .node = "b"});
  Silence("ab");
  PowerOffAndFence("a");
  PowerOffAndFence("b");
  EXPECT_EQ(NodeOf("x") + NodeOf("y") + NodeOf("z"), "ddc");
}

// A former leader may have kept exactly this much free. Greedy placement does not fill it.
TEST_F(HeldRoomTest, NewLeaderFindsATightPackingOfTheLostVms) {
  AddHosts("a", 12);
  AddHosts("b", 7);
  AddHosts("c", 5);
  Boot("urgent", {.vcpus = 2, .node = "a", .priority = 1});
  Boot("one", {.vcpus = 5, .node = "a"});
  Boot("two", {.vcpus = 5, .node = "a"});
  Silence("a");
  Elect();
  PowerOffAndFence("a");
  for (const char* vm : {"urgent", "one", "two"}) EXPECT_NE(NodeOf(vm), "a") << vm;
}

// Otherwise each fence and each deletion would place all the blocked VMs again.
TEST_F(HeldRoomTest, RecoveryThatIsTooLargeToSearchNeedsNoForecast) {
  for (const auto& [node, vms] : {std::pair{"a", 8U}, {"b", 600U}}) {
    AddNodes(node, vms);
    Call batch = {.op = RequestOp::kPlaceVms, .name = ""};
    VmBatchWriter writer(vms, vms, batch.body);
    for (uint32_t i = 0; i < vms; ++i)
      writer.Add({.name = node + std::to_string(i), .resources = Size(1), .node = node});
    Do(batch);
  }
  for (const std::string node : {"a", "b"}) {
    Do(calls::Fence(node, 0));
    Wait(2);
    Sandbox sandbox(planner());
    Controllers controllers(sandbox.mutable_state());
    const Request none{};
    stored::Decision decision;
    VmBatchReader reader;
    const auto never = [] { return false; };
    const CommandContext context = {
        none, sandbox.mutable_state(), controllers.controller_state(), decision, reader, never};
    Editor editor(context, stored::LifecycleRequest::default_instance());
    editor.Atomically([&] {
      Reconcile(editor);
      return Result{};
    });
    EXPECT_EQ(!editor.controller_state().held_room.is_void(), node == "a");
  }
}

TEST_F(HeldRoomTest, RoomIsHeldForAVmWhoseMigrationHasLostBothEnds) {
  AddHosts("ab");
  AddHosts("c", 4);
  Boot("urgent", {.vcpus = 4, .node = "a", .priority = 1});
  Boot("other", {.vcpus = 4, .node = "a"});
  hosts["a"].stalls_transfers = true;
  Do(calls::Migrate("urgent", "b"));
  Wait(5);
  Silence("ab");
  PowerOffAndFence("a");
  PowerOffAndFence("b");
  EXPECT_EQ(NodeOf("urgent"), "c");
}

TEST_F(HeldRoomTest, RolloutDoesNotExpectAMigrationBetweenDeadHostsToEnd) {
  AddHosts("abcd");
  Boot("vm", {.vcpus = 4, .node = "a"});
  hosts["a"].stalls_transfers = true;
  Do(calls::Migrate("vm", "d"));
  for (const char* node : {"b", "c"}) Boot(node, {.node = node});
  Do(calls::Maintain());
  Wait(5);
  Silence("ad");
  Boot("new", {});
  PowerOffAndFence("a");
  PowerOffAndFence("d");
  EXPECT_THAT(NodeOf("vm"), testing::AnyOf("b", "c"));
}

TEST_F(HeldRoomTest, FallbackStopsNoVmForHeldRoom) {
  AddHostsWithTemplate("abc");
  Boot("lost", {.vcpus = 8, .node = "a"});
  Boot("healthy", {.vcpus = 8, .node = "b", .template_name = "t"});
  Silence("a");
  const uint64_t id = Do(calls::Drain("b", stored::EVICTION_STOP));
  Wait(20);
  ExpectWaitsFor(id, "a");
  ExpectRunsOnlyOn("healthy", "b");
  hosts["a"].Repair();
  Wait(20);
  ExpectRunsOnlyOn("healthy", "c");
}

TEST_F(HeldRoomTest, RequestPreemptsNoVmForHeldRoom) {
  AddHosts("ab");
  Boot("lost", {.vcpus = 4, .node = "a"});
  Boot("spot", {.vcpus = 4, .node = "b", .preemptible = true});
  Silence("a");
  const uint64_t id =
      Do(calls::Submit("new", {.vcpus = 4, .priority = 1, .wait = true, .preempt = true}));
  Wait(5);
  ExpectWaitsFor(id, "a");
  ExpectRunsOnlyOn("spot", "b");
  PowerOffAndFence("a");
  Wait(5);
  EXPECT_EQ(NodeOf("lost") + NodeOf("new"), "bb");
}

TEST_F(HeldRoomTest, FailureDoesNotOpenTheReserve) {
  Do(calls::SetFailoverReserve(25));
  AddHosts("abcd");
  for (const char* node : {"a", "b", "c"}) Boot(node, {.vcpus = 8, .node = node, .pinned = true});
  Boot("batch", {.wait = true});
  Silence("a");
  EXPECT_EQ(NodeOf("batch"), "");
  Do(calls::SetCordoned("a", true));
  Wait(1);
  EXPECT_EQ(NodeOf("batch"), "d");
}

TEST_F(HeldRoomTest, HeldVmsCountAgainstTheReserve) {
  Do(calls::SetFailoverReserve(25));
  AddHosts("abcd");
  Boot("lost", {.vcpus = 6, .node = "a"});
  Silence("a");
  EXPECT_EQ(CountFitting(1), 24U - 8 - 6);
  Boot("large", {.vcpus = 8});
  Boot("small", {});
  Do(calls::Resize("small", Size(2)));
  EXPECT_EQ(Try(calls::Resize("small", Size(3))).code, OutcomeCode::kNoFit);
}

TEST_F(HeldRoomTest, AntiAffineVmLeavesTheDomainThatALostOneNeeds) {
  for (const std::string node : {"a1", "b1", "c1", "c2"}) {
    Do(calls::AddNode({.name = node, .capacity = Size(8), .labels = {{"rack", {node[0]}}}}));
    hosts[node] = {};
  }
  Wait(2);
  Do(calls::AddGroup("db", {.key = "rack"}));
  Boot("lost", {.node = "a1", .group = "db"});
  Boot("healthy", {.node = "b1", .group = "db"});
  hosts["a1"].PowerOff();
  Wait(kLease + 5);
  const uint64_t request = Do(calls::Submit("new", {.group = "db", .wait = true}));
  const uint64_t drain = Do(calls::Drain("b1"));
  Wait(10);
  ExpectWaitsFor(request, "a1");
  ExpectWaitsFor(drain, "a1");
  PowerOffAndFence("a1");
  EXPECT_THAT(NodeOf("lost"), testing::StartsWith("c"));
}

TEST_F(HeldRoomTest, HoldFollowsTheOtherMembersOfItsGroup) {
  AddHosts("abc");
  Do(calls::AddGroup("db", {}));
  Boot("lost", {.node = "a", .group = "db"});
  Boot("resident", {.vcpus = 4, .node = "b"});
  Silence("a");
  Boot("member", {.node = "b", .group = "db"});
  ExpectRefused(calls::Submit("large", {.vcpus = 8}), OutcomeCode::kNoFit, "held");
}

TEST_F(HeldRoomTest, RoomIsHeldForAVmThatFitsOnlyIfAnotherReturns) {
  AddHosts("abc");
  Boot("first", {.vcpus = 4, .node = "a", .priority = 5});
  Boot("second", {.vcpus = 8, .node = "b"});
  Silence("ab");
  EXPECT_EQ(CountFitting(1), 0U);
}

TEST_F(HeldRoomTest, RebalancingPlansNoMoveIntoHeldRoom) {
  AddHosts("abc");
  Boot("lost", {.vcpus = 8, .node = "a"});
  for (const char* vm : {"x", "y"}) Boot(vm, {.vcpus = 4, .node = "b"});
  Silence("a");
  EXPECT_TRUE(calls::PlanSteps(planner(), RebalanceGoal::kBalance).empty());
  Wait(kHoldSeconds);
  Do(calls::Relabel("lost"));
  EXPECT_EQ(calls::PlanSteps(planner(), RebalanceGoal::kBalance).size(), 1U);
}

TEST_F(HeldRoomTest, GangSparesAVictimThatItDoesNotNeed) {
  AddHosts("a");
  AddHosts("bc", 1);
  Boot("lost", {.node = "b"});
  Boot("small", {.vcpus = 2, .node = "a", .priority = -1, .preemptible = true});
  Boot("large", {.vcpus = 6, .node = "a", .preemptible = true});
  Silence("b");
  Do(calls::SubmitGang({"x", "y"}, {.vcpus = 2, .priority = 1, .wait = true, .preempt = true}));
  Wait(10);
  ExpectRunsOnlyOn("y", "a");
  ExpectRunsOnlyOn("small", "a");
  EXPECT_EQ(hosts.starts("small"), 1);
}

TEST_F(HeldRoomTest, DrainKeepsItsRoomWhileItWaitsForASlot) {
  AddHosts("ab");
  for (const char* vm : {"w", "x", "y", "z"}) Boot(vm, {.vcpus = 2, .node = "a"});
  const uint64_t id = Do(calls::Drain("a"));
  Do(calls::Submit("new", {.wait = true}));
  Wait(30);
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED);
}

TEST_F(HeldRoomTest, RolloutHoldsRoomForItsNextDrainUnlessPaused) {
  StartRollout();
  const uint64_t id = Do(calls::Submit("new", {.wait = true}));
  Wait(1);
  ExpectWaitsFor(id, "b");
  Do(calls::Steer(calls::Body::MaintenanceEvent::PAUSE));
  Wait(1);
  EXPECT_EQ(NodeOf("new"), "c");
}

TEST_F(HeldRoomTest, RolloutWaitsOnlyForAVmThatCanUseTheRoom) {
  AddHosts("abc");
  Boot("lost", {.vcpus = 8, .node = "c"});
  Do(calls::Maintain());
  for (int i = 0; i < 20 && hosts.maintained().empty(); ++i) Wait(1);
  Do(calls::Steer(calls::Body::MaintenanceEvent::PAUSE));
  Wait(120);
  Boot("filler", {.vcpus = 8, .node = "a"});
  Silence("c");
  const uint64_t id = Do(calls::Steer(calls::Body::MaintenanceEvent::RESUME));
  Wait(20);
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a"));
  EXPECT_THAT(Op(id).reason(), testing::HasSubstr("needs the capacity of node \"b\""));
  Do(calls::Lifecycle("lost",
                      [](calls::Body& body) { body.mutable_set_options()->set_pinned(true); }));
  Wait(20);
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a", "b"));
}

TEST_F(HeldRoomTest, RolloutLeavesTheOnlyRoomInAMassFailure) {
  SetMassFailurePercent(40);
  AddHosts("abcd");
  Boot("lost", {.vcpus = 8, .node = "c"});
  Boot("other", {.vcpus = 8, .node = "d"});
  Do(calls::Maintain());
  for (int i = 0; i < 20 && hosts.maintained().empty(); ++i) Wait(1);
  Do(calls::Steer(calls::Body::MaintenanceEvent::PAUSE));
  Wait(120);
  Silence("cd");
  const uint64_t id = Do(calls::Steer(calls::Body::MaintenanceEvent::RESUME));
  Wait(2 * kHoldSeconds);
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a"));
  ExpectBlocked(id, "", "node \"b\" stays in service during a mass failure");
  hosts["d"].Repair();
  Wait(20);
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a", "b"));
}

TEST_F(HeldRoomTest, RolloutLeavesANodeOnWhichARecoveryIsPreempting) {
  AddHosts("abc");
  Boot("lost", {.vcpus = 8, .node = "c", .priority = 1});
  Do(calls::Maintain());
  for (int i = 0; i < 20 && hosts.maintained().empty(); ++i) Wait(1);
  Do(calls::Steer(calls::Body::MaintenanceEvent::PAUSE));
  Wait(120);
  Boot("filler", {.vcpus = 8, .node = "a"});
  Boot("spot", {.node = "b", .preemptible = true});
  PowerOffAndFence("c");
  const uint64_t id = Do(calls::Steer(calls::Body::MaintenanceEvent::RESUME));
  EXPECT_THAT(Op(id).reason(), testing::HasSubstr("preempting VMs on node \"b\""));
  Wait(20);
  ExpectRunsOnlyOn("lost", "b");
}

TEST_F(HeldRoomTest, RestoreFollowsAGuestWhateverItsRestartPolicy) {
  AddHostsWithTemplate("ab");
  for (const char* vm : {"moved", "ended"})
    Boot(vm, {.node = "a", .template_name = "t", .restart_policy = stored::GuestConfig::NEVER});
  const std::string backup = Snapshot();
  Do(calls::Migrate("moved", "b"));
  Do(calls::Stop("ended"));
  Wait(10);
  RestoreBackup(backup);
  Wait(60);
  ExpectRunsOnlyOn("moved", "b");
  EXPECT_EQ(Status("moved").desired, stored::VM_RUNNING);
  EXPECT_EQ(hosts.starts("moved"), 1);
  EXPECT_EQ(hosts.starts("ended"), 1);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
