// What drains and rollouts check before they take something down.
#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/rollout_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

TEST_F(RolloutSafetyTest, PausesForALostTemplate) {
  const uint64_t id = RollOutBadPatch([&] { hosts.RemoveTemplates("a"); });
  ExpectBlocked(id, "", R"(node "a" lacks template "t")");
  Do(calls::Steer(Steering::RESUME));
  AwaitSuccess(id);
}

TEST_F(RolloutSafetyTest, ChecksAHostThatAnOperatorUncordonsBeforeItIsBack) {
  Add("v", {.node = "d"});
  AddHosts("e");
  const uint64_t id = Do(calls::Maintain(
      {.selector = {{std::string(kReplicaLabel), LabelOperator::kNotIn, {"1", "2", "3"}}},
       .runs_command = false}));
  AwaitHandOver("d");
  hosts["d"].PowerOff();
  Do(calls::Steer(Steering::CONFIRM, "d"));
  Do(calls::SetCordoned("d", false));
  Wait(5);
  hosts.RemoveTemplates("d");
  hosts["d"].Repair();
  Wait(kLease);
  ExpectBlocked(id, "", R"(node "d" lacks template "t")");
  EXPECT_FALSE(IsCordoned("e"));
}

TEST_F(RolloutSafetyTest, PausesOnlyForACpuFeatureThatItsGuestsUsed) {
  Add("baseline1", {.node = "a"});
  const uint64_t harmless = Do(calls::Maintain());
  AwaitHandOver("a");
  hosts.SetCpu("a", "base");
  AwaitSuccess(harmless);

  Add("v", {.node = "b"});
  const uint64_t id = Do(calls::Maintain());
  AwaitHandOver("b");
  hosts.SetCpu("b", "base");
  Wait(100);
  ExpectBlocked(id, "", R"(node "b" lacks CPU feature "avx")");
}

TEST_F(RolloutSafetyTest, PausesForAHostThatCannotReceiveAndDoesNotCountItAsFinished) {
  const uint64_t id = RollOutBadPatch([&] { hosts["a"].fails_transfers = true; });
  ExpectBlocked(id, "", R"(node "a" has failed twice)");
  Do(calls::Cancel(id));
  EXPECT_EQ(Preview({.skips_finished = true}).total(), 4U);
}

TEST_F(RolloutSafetyTest, GuestThatOvertakesTheTargetsOrderIsNoFailure) {
  Add("v", {.node = "b"});
  hosts["b"].stalls_transfers = true;
  const uint64_t id = Do(calls::Maintain());
  const auto phase = [&] { return table().vm(VmIdOf("v")).migration().phase(); };
  WaitUntil([&] { return phase() == stored::Migration::TRANSFER; });
  Do(calls::Lifecycle("a", [&](calls::Body& body) {
    calls::Body::Report& report = *body.mutable_report();
    report.set_incarnation(Node("a").incarnation());
    report.set_sequence(Node("a").report_sequence() + 1);
    calls::Body::Report::Guest& guest = *report.add_guests();
    guest.set_vm(VmIdOf("v"));
    guest.set_generation(GenerationOf(table(), table().vm(guest.vm())));
    guest.set_state(stored::VM_FAILED);
    guest.set_message("the guest is already active on the target");
  }));
  EXPECT_EQ(phase(), stored::Migration::SETTLE_SOURCE);
  EXPECT_EQ(Op(id).maintenance().probations(0).failures(), 0U);
}

TEST_F(RolloutSafetyTest, PausesForAHostWhoseMigrationsTimeOut) {
  Do(calls::Configure(
      [](stored::Settings& settings) { settings.set_migration_timeout_seconds(20); }));
  const uint64_t id = RollOutBadPatch([&] { hosts["b"].stalls_transfers = true; });
  ExpectBlocked(id, "", R"(node "a" has failed twice)");
}

TEST_F(RolloutSafetyTest, PausesForAHostWhoseGuestsCrashButNotForOneGuest) {
  for (const char* vm : {"x", "y"}) Add(vm, {.node = "b"});
  const uint64_t id = ReturnFirstHost();
  for (const char* vm : {"x", "x", "x", "y"}) {
    EXPECT_FALSE(Op(id).maintenance().is_paused());
    ASSERT_EQ(hosts["a"].running.erase(VmIdOf(vm)), 1U);
    Wait(60);
  }
  ExpectBlocked(id, "", R"(node "a" has failed twice)");
}

TEST_F(RolloutSafetyTest, PausesForAHostThatDiesAfterItsReturn) {
  const uint64_t id = ReturnFirstHost();
  hosts["d"].PowerOff();
  Wait(2 * kLease);
  EXPECT_FALSE(Op(id).maintenance().is_paused()) << "that host has no patch";
  hosts["a"].PowerOff();
  Wait(2 * kLease);
  ExpectBlocked(id, "", R"(node "a" has gone silent)");
  Do(calls::Steer(Steering::RESUME));
  Wait(5);
  EXPECT_FALSE(Op(id).maintenance().is_paused());
}

TEST_F(RolloutSafetyTest, PausesForAHostThatTurnsUnhealthyUnlessItIsCordoned) {
  const uint64_t id = ReturnFirstHost();
  Do(calls::SetCordoned("a", true));
  hosts["a"].problem = "libvirt is down";
  Wait(5);
  EXPECT_FALSE(Op(id).maintenance().is_paused());
  Do(calls::SetCordoned("a", false));
  Wait(1);
  ExpectBlocked(id, "", "libvirt is down");
}

TEST_F(RolloutSafetyTest, HostWithoutAnAgentSettlesAfterItsCommand) {
  AddNodes("0");
  hosts["0"].PowerOff();
  Do(calls::Maintain());
  AwaitHandOver("0");
  hosts["0"].reboot_seconds = 0;
  Wait(29);
  EXPECT_TRUE(IsCordoned("0"));
  AwaitHandOver("a");
}

TEST_F(RolloutSafetyTest, FallbackWaitsForAHostThatARolloutIsStillDraining) {
  for (const std::string node : {"a", "c", "d"}) Add("on-" + node, {.vcpus = 8, .node = node});
  hosts.SetTransferSeconds(2);
  Do(calls::Maintain({.selector = {{std::string(kReplicaLabel), LabelOperator::kIn, {"1"}}}}));
  WaitUntil([&] { return IsCordoned("a"); });
  AwaitSuccess(Do(calls::Drain("d", kStop)));
  ExpectRunsOnlyOn("on-d", "a");
}

TEST_F(RolloutSafetyTest, HostSettlesUnlessItHasRebooted) {
  Do(calls::Maintain({.runs_command = false}));
  AwaitHandOver("a");
  hosts["a"].agent = {};  // a restart of the agent is no reboot
  Do(calls::Steer(Steering::CONFIRM, "a"));
  Wait(29);
  EXPECT_TRUE(IsCordoned("a"));
  AwaitHandOver("b");
  hosts["b"].PowerOff();
  hosts["b"].Repair();
  Do(calls::Steer(Steering::CONFIRM, "b"));
  Wait(6);
  EXPECT_FALSE(IsCordoned("b"));
}

TEST_F(RolloutSafetyTest, BootingMemberUsesItsBudget) {
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  Do(calls::SetBudget("g", 1));
  Add("x", {.node = "a", .group = "g"});
  Add("y", {.node = "b", .group = "g"});
  Do(calls::Restart("x"));
  Wait(3);
  EXPECT_EQ(DryRun(calls::Drain("b")).operations.at(0).state(), stored::Operation::SUCCEEDED);
  const uint64_t id = Do(calls::Drain("b"));
  Elect();
  Wait(25);
  EXPECT_EQ(hosts.transfers(), 0U);
  EXPECT_FALSE(Op(id).blocked());
  AwaitSuccess(id);
}

TEST_F(RolloutSafetyTest, MemberBootsAfterItsHostHasRebooted) {
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  Add("x", {.node = "a", .group = "g"});
  hosts["a"].agent = {};
  Wait(5);
  EXPECT_FALSE(table().vm(VmIdOf("x")).booting());
  hosts["a"].PowerOff();
  hosts["a"].Repair();
  Wait(25);
  EXPECT_TRUE(table().vm(VmIdOf("x")).booting());
  Wait(10);
  EXPECT_FALSE(table().vm(VmIdOf("x")).booting());
}

TEST_F(RolloutSafetyTest, PausesForARebootThatComesAfterTheSettleTime) {
  for (const char* vm : {"x", "y"}) Add(vm, {.node = "b"});
  const uint64_t id = ReturnFirstHost();
  hosts["a"].PowerOff();
  hosts["a"].Repair();
  Wait(5);
  ExpectBlocked(id, "", R"(node "a" has failed twice)");
}

TEST_F(RolloutSafetyTest, MemberKeepsItsTargetOnlyWhileTheWaitForItsBudgetPasses) {
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  Do(calls::SetBudget("g", 1));
  Add("x", {.node = "a", .group = "g"});
  Add("y", {.node = "b", .group = "g"});
  Do(calls::Restart("x"));
  const uint64_t id = Do(calls::Drain("b"));
  EXPECT_EQ(UsedVcpus("c") + UsedVcpus("d"), 1U);
  Do(calls::SetBudget("g", 0));
  Wait(2);
  ExpectBlocked(id, "y", "budget");
  EXPECT_EQ(UsedVcpus("c") + UsedVcpus("d"), 0U);
  Do(calls::Migrate("y"));
  AwaitSuccess(id);
}

TEST_F(RolloutSafetyTest, PausesBeforeEachStopThatItsCheckDidNotList) {
  Add("listed", {.node = "a", .pinned = true});
  const uint64_t id = Do(calls::Maintain({.fallback = kStop}));
  AwaitHandOver("a");
  for (const char* vm : {"x", "y"}) Add(vm, {.node = "c", .pinned = true});
  for (const char* vm : {"x", "y"}) {
    Wait(100);
    ExpectBlocked(id, vm, "did not list its stop");
    ExpectRunsOnlyOn(vm, "c");
    Elect();
    Do(calls::Steer(Steering::RESUME));
  }
  AwaitSuccess(id);
  table().records().Scan(RecordKind::kMaintenanceOrder, 0, [](const stored::Record& record) {
    ADD_FAILURE() << "record " << record.id() << " has outlived its operation";
    return true;
  });
}

TEST_F(RolloutSafetyTest, DryRunListsTheStopOfAVmThatIsAboutToResume) {
  Add("v", {.node = "a", .pinned = true});
  AwaitSuccess(Do(calls::Drain("a", kStop)));
  Do(calls::SetCordoned("a", false));
  ASSERT_TRUE(Status("v").is_parked);
  const std::string request = calls::Maintain({.fallback = kStop}).Encode({1, 1});
  const Prediction prediction =
      PredictMaintenance(planner(), DecodeRequest(request).value(), replicas(), [] {
        return false;
      }).value();
  EXPECT_THAT(prediction.effects, testing::Contains(testing::Field(&Prediction::Effect::vm, "v")));
}

TEST_F(RolloutSafetyTest, DryRunPredictsARefusalWhileLoadIsMeasured) {
  Add("v", {.node = "a"});
  hosts.SetDemand("v", 500);
  Do(calls::Configure([](stored::Settings& all) {
    all.set_load_interval_seconds(10);
    all.set_load_aware_placement(true);
  }));
  Wait(50);
  for (const calls::Rollout& rollout :
       {calls::Rollout{.parallel = 0}, {.domain = "typo"}, {.skips_finished = true}}) {
    const Call call = calls::Maintain(rollout);
    const std::string request = call.Encode({1, 1});
    const Prediction prediction =
        PredictMaintenance(planner(), DecodeRequest(request).value(), replicas(), [] {
          return false;
        }).value();
    EXPECT_NE(prediction.code, OutcomeCode::kOk);
    ExpectRefused(call, prediction.code, prediction.message);
  }
}

// Clients wait about a minute for a dry run, and its cost follows the VMs, not the nodes.
TEST_F(RolloutSafetyTest, DryRunOfManyVmsTriesNoOtherTimings) {
  constexpr uint32_t kVms = 420;
  for (const char letter : std::string("qrstuvwxyz")) {
    const std::string node = {letter};
    AddHosts(node, 2 * kVms);
    Call batch = {.op = RequestOp::kPlaceVms, .name = ""};
    VmBatchWriter writer(kVms, kVms, batch.body);
    for (uint32_t i = 0; i < kVms; ++i) {
      writer.Add({.name = node + std::to_string(i), .resources = Size(1), .node = node});
      hosts.SetDemand(node + std::to_string(i), 300);
    }
    Do(batch);
  }
  const std::string request = calls::Maintain().Encode({1, 1});
  size_t steps = 0;
  const auto ends_within = [&](size_t limit) {
    steps = 0;
    const auto is_over = [&] { return ++steps > limit; };
    return PredictMaintenance(planner(), DecodeRequest(request).value(), replicas(), is_over)
        .has_value();
  };
  Wait(2);
  ASSERT_TRUE(ends_within(SIZE_MAX));
  Do(calls::Configure([](stored::Settings& all) {
    all.set_load_interval_seconds(10);
    all.set_load_aware_placement(true);
  }));
  Wait(50);
  EXPECT_TRUE(ends_within(2 * steps));
}

TEST_F(RolloutSafetyTest, ParallelDrainsTakeTurnsInsteadOfFallingBack) {
  for (const std::string node : {"a", "c", "d"}) Add("on-" + node, {.vcpus = 8, .node = node});
  AwaitSuccess(Do(calls::Maintain({.parallel = 2, .fallback = kStop})));
  for (const char* vm : {"on-a", "on-c", "on-d"}) EXPECT_EQ(hosts.starts(vm), 1);
}

TEST_F(RolloutSafetyTest, DrainThatYieldsHasStoppedNothing) {
  for (const std::string node : {"a", "b"}) Add("on-" + node, {.vcpus = 8, .node = node});
  Add("large", {.vcpus = 4, .node = "c"});
  Add("small", {.node = "d"});
  Add("pinned", {.node = "d", .pinned = true});
  AwaitSuccess(Do(calls::Maintain(
      {.selector = {{std::string(kReplicaLabel), LabelOperator::kNotIn, {"1", "2"}}},
       .parallel = 2,
       .fallback = kStop})));
  EXPECT_EQ(hosts.starts("pinned"), 2);
  EXPECT_EQ(hosts.starts("large") + hosts.starts("small"), 2);
}

TEST_F(RolloutSafetyTest, DrainThatAnOperatorTakesOverKeepsItsTurn) {
  Add("first", {.vcpus = 4, .node = "a"});
  Add("moving", {.node = "a"});
  Add("on-b", {.vcpus = 7, .node = "b"});
  Add("on-c", {.vcpus = 8, .node = "c"});
  Add("pinned", {.node = "d", .pinned = true});
  hosts["a"].stalls_transfers = true;
  const uint64_t rollout = Do(calls::Maintain(
      {.selector = {{std::string(kReplicaLabel), LabelOperator::kNotIn, {"2", "3"}}},
       .parallel = 2,
       .fallback = kStop}));
  WaitUntil([&] { return IsCordoned("d"); });
  const uint64_t drain = Do(calls::Drain("a", kStop));
  hosts["a"].stalls_transfers = false;
  AwaitSuccess(drain);
  ExpectRunsOnlyOn("first", "d");
  EXPECT_EQ(Op(rollout).state(), stored::Operation::RUNNING);
}

TEST_F(RolloutSafetyTest, FallbackWaitsForRoomThatIsOnItsWay) {
  for (const std::string node : {"a", "b", "c", "d"}) Add("on-" + node, {.vcpus = 8, .node = node});
  hosts["d"].stalls_stops = true;
  Do(calls::Delete("on-d"));
  const uint64_t id = Do(calls::Drain("a", kStop));
  EXPECT_THAT(Op(id).reason(), testing::HasSubstr(R"(to make room on node "d")"));
  hosts["d"].is_connected = false;
  Wait(2 * kLease);
  ExpectBlocked(id, "on-a", R"(while node "d" is not heard)");
  Do(calls::SetCordoned("d", true));
  AwaitSuccess(id);
  EXPECT_TRUE(Status("on-a").is_parked);
}

TEST_F(RolloutSafetyTest, FirstCheckDoesNotFailForAShortageThatPasses) {
  for (const std::string node : {"a", "b", "c"}) Add("on-" + node, {.vcpus = 8, .node = node});
  hosts["d"].is_connected = false;
  Wait(2 * kLease);
  const uint64_t id = Do(calls::Maintain({.fallback = kStop}));
  Wait(10);
  ExpectBlocked(id, "on-a", "is not heard");
  hosts["d"].Repair();
  AwaitSuccess(id);
  EXPECT_EQ(hosts.starts("on-a"), 1);
}

TEST_F(RolloutSafetyTest, ContinuesAfterAFailureAndReturnsTheFailedHost) {
  ExpectRefused(calls::Maintain({.skips_finished = true}), OutcomeCode::kUnsuitable, "to continue");
  Add("v", {.node = "b", .eviction = kStop});
  automation().failing_host = "b";
  const uint64_t id = Do(calls::Maintain());
  WaitUntil([&] { return IsFinished(Op(id)); });
  Elect();
  AwaitSuccess(Do(calls::Maintain({.skips_finished = true})));
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a", "b", "b", "c", "d"));
  ExpectRunsOnlyOn("v", "b");
}

TEST_F(RolloutSafetyTest, LeavesAHostCordonedThatAnOperatorDrainsDuringItsTurn) {
  const uint64_t id = Do(calls::Maintain());
  AwaitHandOver("a");
  Do(calls::Drain("a"));
  AwaitSuccess(id);
  EXPECT_TRUE(IsCordoned("a"));
}

TEST_F(RolloutSafetyTest, DrainedHostMayStayOffAndHoldsUpItsCommand) {
  Add("v", {.node = "d", .eviction = kStop});
  Do(calls::Reserve(1, {.node = "d", .tenant = "blue", .wait_seconds = 3600}));
  AwaitSuccess(Do(calls::Drain("d")));
  hosts["d"].PowerOff();
  Do(calls::Stop("v"));
  ASSERT_EQ(FindFenced(), "");
  EXPECT_THAT(Preview({}).reason(), testing::HasSubstr("may be off"));
  const uint64_t id = Do(calls::Maintain());
  Wait(200);
  ExpectBlocked(id, "", "may be off");
  hosts["d"].Repair();
  AwaitSuccess(id);
}

TEST_F(RolloutSafetyTest, RestoredMaintenanceExemptsNoHost) {
  Add("v", {.node = "b"});
  const uint64_t id = Do(calls::Maintain());
  AwaitHandOver("a");
  const std::string backup = Snapshot();
  AwaitSuccess(id);
  RestoreBackup(backup);
  Wait(30);
  ExpectRunsOnlyOn("v", "a");
  EXPECT_FALSE(Node("a").in_maintenance());
  hosts["a"].PowerOff();
  EXPECT_EQ(FindFenced(), "a");
}

TEST_F(RolloutSafetyTest, OperatorTakesOverTheCordonThatARestoreHasLeft) {
  Do(calls::Maintain());
  AwaitHandOver("a");
  RestoreBackup(Snapshot());
  Wait(60);
  Do(calls::SetCordoned("a", true));
  AwaitSuccess(Do(calls::Maintain()));
  EXPECT_TRUE(IsCordoned("a"));
}

TEST_F(RolloutSafetyTest, PatchTakesOverTheCordonThatARestoreHasLeft) {
  Do(calls::Maintain());
  AwaitHandOver("a");
  RestoreBackup(Snapshot());
  Wait(60);
  Do(calls::ChangeNode("a", {.cordoned = true}));
  AwaitSuccess(Do(calls::Maintain()));
  EXPECT_TRUE(IsCordoned("a"));
}

TEST_F(RolloutSafetyTest, VmThatDiesBeforeItsStopAwaitsRecovery) {
  for (const std::string node : {"a", "b", "c", "d"}) Add("on-" + node, {.vcpus = 8, .node = node});
  hosts["d"].PowerOff();
  const uint64_t id = Do(calls::Drain("d", kStop));
  PowerOffAndFence("d");
  Wait(5);
  EXPECT_EQ(Status("on-d").observed, stored::VM_FAILED);
  Do(calls::Delete("on-a"));
  AwaitSuccess(id);
  Wait(3);
  ExpectRunsOnlyOn("on-d", "a");
}

TEST_F(RolloutSafetyTest, RestartFreesWhatAShrinkGaveUp) {
  Add("v", {.vcpus = 2, .node = "a"});
  Do(calls::Resize("v", Size(1)));
  Do(calls::Restart("v"));
  EXPECT_EQ(UsedVcpus("a"), 2U);
  Wait(5);
  EXPECT_EQ(UsedVcpus("a"), 1U);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
