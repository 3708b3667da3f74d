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
  uint64_t PauseRecoveryByMassFailure() {
    AddHosts("abcd");
    Boot("a1", {.node = "a", .accepts_risk = true});
    Boot("b1", {.node = "b"});
    for (const char* node : {"a", "b"}) hosts[node].PowerOff();
    Wait(2 * kLease);
    return IdsOf(table().index().operations_by_node, IdOf("a")).at(0);
  }
};

TEST_F(NextStepTest, BlockedDrainAndRecoveryWriteNothing) {
  AddHosts("abc");
  for (const char* node : {"a", "b", "c"}) Boot(node, {.vcpus = 6, .node = node});
  const uint64_t recovery = PowerOffAndFence("a");
  const uint64_t drain = Do(calls::Drain("b"));
  Wait(2 * kLease);
  ExpectBlocked(recovery, "a", "wait for its host");
  ExpectBlocked(drain, "b", "run blixardctl node drain b --fallback stop");
  EXPECT_EQ(CountEntriesDuring(900), 0);
}

TEST_F(NextStepTest, MassFailureWritesNothing) {
  const uint64_t recovery = PauseRecoveryByMassFailure();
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
  const uint64_t recovery = PauseRecoveryByMassFailure();
  Do(calls::SetCordoned("b", true));
  Do(calls::Lifecycle("b1", [](calls::Body& body) {
    body.mutable_migrate()->set_target("c");
    body.mutable_migrate()->set_already_done(true);
  }));
  Wait(5);
  EXPECT_FALSE(HasMassFailure(state()));
  EXPECT_EQ(Op(recovery).state(), stored::Operation::SUCCEEDED);
}

TEST(DropClausesTest, NeverEndsWithinACommand) {
  EXPECT_EQ(DropClauses("why; run vm stop web-12", 23), "why; run vm stop web-12");
  EXPECT_EQ(DropClauses("why; run vm stop web-12", 22), "why");
  EXPECT_EQ(DropClauses("one; two; three", 8), "one; two");
  EXPECT_EQ(DropClauses("no clause", 2), "no");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
