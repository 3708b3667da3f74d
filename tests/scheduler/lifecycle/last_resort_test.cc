// Lost VMs, preemptors and groups go to a node without an agent only if no other node fits.
#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class LastResortTest : public LifecycleTest {
 protected:
  void Add(const std::string& vm, Wish wish) {
    wish.template_name = "t";
    Boot(vm, wish);
  }
  // Node "z" has no agent, and host "c" is held for the VM of the silent host "b".
  void LoseGroup(uint32_t vcpus_of_c) {
    Do(calls::Configure([](stored::Settings& all) { all.set_mass_failure_percent(100); }));
    AddNodes("z");
    AddHostsWithTemplate("ab");
    hosts.Install("c", "t");
    AddHosts("c", vcpus_of_c);
    Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
    for (const char* vm : {"x", "y"}) Add(vm, {.vcpus = 4, .node = "a", .group = "g"});
    Add("urgent", {.vcpus = vcpus_of_c, .node = "b", .priority = 1});
    hosts["b"].is_connected = false;
    Wait(kLease + 5);
    PowerOffAndFence("a");
  }
};

TEST_F(LastResortTest, GroupWaitsForHeldRoom) {
  LoseGroup(8);
  hosts["b"].Repair();
  Wait(10);
  for (const char* vm : {"x", "y"}) ExpectRunsOnlyOn(vm, "c");
}

TEST_F(LastResortTest, GroupDoesNotWaitForHeldRoomThatIsTooSmall) {
  LoseGroup(4);
  for (const char* vm : {"x", "y"}) EXPECT_EQ(NodeOf(vm), "z");
}

TEST_F(LastResortTest, PreemptorTakesItsNodeWithoutAnAgentOnlyIfNoOtherFits) {
  AddNodes("yz");
  AddHostsWithTemplate("a");
  for (const char* node : {"y", "z"}) Boot(node, {.vcpus = 8, .node = node, .preemptible = true});
  Do(calls::SetFailoverReserve(30));
  Add("x", {.vcpus = 4, .priority = 1, .preempt = true});
  Do(calls::Confirm("y"));
  Wait(3);
  ExpectRunsOnlyOn("x", "a");
  Do(calls::SetFailoverReserve(0));
  Do(calls::SetCordoned("y", true));
  Add("large", {.vcpus = 8, .priority = 1, .preempt = true});
  Do(calls::Confirm("z"));
  Wait(1);
  EXPECT_EQ(NodeOf("large"), "z");
}

class ReservedRecoveryTest : public LastResortTest {
 protected:
  void Reserve(const char* node) {
    Do(calls::Reserve(1, {.vcpus = 8, .node = node, .wait_seconds = 3600}));
  }
  void LoseHostA() {
    PowerOffAndFence("a");
    Wait(10);
  }
};

TEST_F(ReservedRecoveryTest, PrefersAReservationToANodeWithoutAnAgent) {
  AddNodes("z");
  AddHostsWithTemplate("ac");
  Add("x", {.vcpus = 8, .node = "a"});
  Reserve("c");
  LoseHostA();
  ExpectRunsOnlyOn("x", "c");
}

TEST_F(ReservedRecoveryTest, PrefersAReservationToSplittingAGroup) {
  AddHostsWithTemplate("ac");
  hosts.Install("d", "t");
  AddHosts("d", 4);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  for (const char* vm : {"x", "y"}) Add(vm, {.vcpus = 4, .node = "a", .group = "g"});
  Reserve("c");
  LoseHostA();
  for (const char* vm : {"x", "y"}) ExpectRunsOnlyOn(vm, "c");
}

TEST_F(ReservedRecoveryTest, KeepsAReservationThatStartsNoMoreVms) {
  AddNodes("yz");
  AddHostsWithTemplate("ad");
  for (const char* vm : {"v", "x"}) Add(vm, {.vcpus = 4, .node = "a"});
  Add("neighbour", {.vcpus = 4, .node = "d"});
  Reserve("y");
  LoseHostA();
  ExpectRunsOnlyOn("v", "d");
  EXPECT_EQ(NodeOf("x"), "z");
}

enum class PreemptorKind : uint8_t { kNew, kLost };

class LastResortOfPreemptorTest : public LastResortTest,
                                  public testing::WithParamInterface<PreemptorKind> {
 protected:
  // The victim on host "a" does not stop until that host is repaired.
  void PreemptForX() {
    AddHostsWithTemplate("a");
    Add("victim", {.vcpus = 8, .node = "a", .preemptible = true});
    hosts["a"].stalls_stops = true;
    if (GetParam() == PreemptorKind::kLost) AddHostsWithTemplate("b");
    Add("x", {.vcpus = 8, .priority = 1, .preempt = true});
    if (GetParam() == PreemptorKind::kLost) PowerOffAndFence("b");
  }
  void ExpectXReplacesVictim() {
    Wait(3);
    hosts["a"].Repair();
    Wait(10);
    ExpectRunsOnlyOn("x", "a");
  }
};

TEST_P(LastResortOfPreemptorTest, PrefersVictimsOfAnAgent) {
  AddNodes("z");
  Boot("cheaper", {.vcpus = 8, .priority = -1, .preemptible = true});
  PreemptForX();
  ExpectXReplacesVictim();
}

TEST_P(LastResortOfPreemptorTest, KeepsItsNomination) {
  PreemptForX();
  AddNodes("z");
  ExpectXReplacesVictim();
}

TEST_P(LastResortOfPreemptorTest, LeavesItsNominationForAnotherAgent) {
  PreemptForX();
  AddNodes("z");
  Wait(3);
  hosts.Install("c", "t");
  AddHosts("c");
  Wait(10);
  ExpectRunsOnlyOn("x", "c");
}

TEST_P(LastResortOfPreemptorTest, LeavesItsNominationOnceTheVictimIsOverdue) {
  PreemptForX();
  AddNodes("z");
  Wait(310);
  EXPECT_EQ(NodeOf("x"), "z");
}

INSTANTIATE_TEST_SUITE_P(NewAndLost, LastResortOfPreemptorTest,
                         testing::Values(PreemptorKind::kNew, PreemptorKind::kLost));

}  // namespace
}  // namespace blixard::scheduler::lifecycle
