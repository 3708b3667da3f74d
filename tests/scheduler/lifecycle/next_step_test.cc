// Blocked operations over long times. tests/python/next_step_test.py runs the steps themselves.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/store/node_failures.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using testing::HasSubstr;
using testing::Not;

class NextStepTest : public LifecycleTest {
 protected:
  int CountEntriesDuring(int seconds) {
    int entries = 0;
    Observe([&] { ++entries; });
    Wait(seconds);
    Observe([] {});
    return entries;
  }
  // Returns the recovery of "a", whose VM needs no fence.
  uint64_t PauseRecoveryByMassFailure(bool stops_b1) {
    AddHosts("abcd");
    Boot("a1", {.node = "a", .accepts_risk = true});
    Boot("b1", {.node = "b"});
    if (stops_b1) Do(calls::Stop("b1"));
    Wait(2);
    for (const char* node : {"a", "b"}) hosts[node].PowerOff();
    Wait(2 * kLease);
    return IdsOf(table().index().operations_by_node, IdOf("a")).at(0);
  }
};

TEST_F(NextStepTest, BlockedDrainAndRecoveryWriteNothing) {
  AddHostsWithTemplate("abc");
  for (const char* node : {"a", "b", "c"})
    Boot(node, {.vcpus = 6, .node = node, .template_name = "t"});
  const uint64_t recovery = PowerOffAndFence("a");
  const uint64_t drain = Do(calls::Drain("b"));
  Wait(2 * kLease);
  ExpectBlocked(recovery, "a", "wait for its host");
  ExpectBlocked(drain, "b", "run blixardctl node drain b --fallback stop");
  EXPECT_EQ(CountEntriesDuring(900), 0);
}

TEST_F(NextStepTest, MassFailureWritesNothing) {
  const uint64_t recovery = PauseRecoveryByMassFailure(/*stops_b1=*/false);
  const uint64_t drain = Do(calls::Drain("b"));
  Wait(2);
  for (const uint64_t id : {recovery, drain})
    EXPECT_THAT(Op(id).reason(),
                HasSubstr("check the network first; once its host is powered off"));
  EXPECT_EQ(CountEntriesDuring(900), 0);
  hosts["a"].Repair();
  Wait(5);
  ExpectBlocked(drain, "b1", "powered off");
  EXPECT_THAT(Op(drain).reason(), Not(HasSubstr("network")));
}

TEST_F(NextStepTest, MassFailureEndsOnceACordonedNodeIsEmpty) {
  const uint64_t recovery = PauseRecoveryByMassFailure(/*stops_b1=*/true);
  Do(calls::SetCordoned("b", true));
  Wait(2);
  EXPECT_TRUE(Op(recovery).blocked());
  Do(calls::Migrate("b1"));
  Wait(5);
  EXPECT_FALSE(HasMassFailure(state()));
  EXPECT_EQ(Op(recovery).state(), stored::Operation::SUCCEEDED);
}

TEST_F(NextStepTest, StepNamesASilentNodeThatFits) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["b"].PowerOff();
  Wait(2 * kLease);
  ExpectBlocked(Do(calls::Drain("a")), "v", R"(; wait until node "b" is back in service; or )");
  ExpectBlocked(Do(calls::Drain("a", stored::EVICTION_STOP)), "v",
                "bring it back, or the fallback applies");
}

TEST_F(NextStepTest, RuleIsNoLongerWeakenedOnceItsNodeIsFull) {
  AddHosts("ab");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  for (const char* node : {"a", "b"}) Boot(node, {.vcpus = 2, .node = node, .group = "g"});
  const uint64_t drain = Do(calls::Drain("a"));
  ExpectBlocked(drain, "a", "weaken");
  Boot("filler", {.vcpus = 6, .node = "b"});
  EXPECT_THAT(Op(drain).reason(), Not(HasSubstr("weaken")));
}

TEST(DropClausesTest, NeverEndsWithinACommand) {
  EXPECT_EQ(DropClauses("why; run vm stop web-12", 23), "why; run vm stop web-12");
  EXPECT_EQ(DropClauses("why; run vm stop web-12", 22), "why");
  EXPECT_EQ(DropClauses("one; two; three", 8), "one; two");
  EXPECT_EQ(DropClauses("no clause", 2), "no");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
