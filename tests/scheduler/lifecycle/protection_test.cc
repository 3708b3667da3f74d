#include <cstdint>

#include "gtest/gtest.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class ProtectionTest : public LifecycleTest {
 protected:
  void ExpectProtected(const Call& call) {
    ExpectRefused(call, OutcomeCode::kProtected, "is protected");
  }
};

TEST_F(ProtectionTest, OutlastsChangesRecoveryAndARestore) {
  AddHosts("ab");
  Boot("v", {.node = "a", .is_protected = true});
  Do(calls::Relabel("v"));
  Do(calls::SetPriority("v", 1));
  PowerOffAndFence("a");
  Settle();
  ExpectRunsOnlyOn("v", "b");
  ExpectRefused({.op = RequestOp::kRemoveNode, .name = "b"}, OutcomeCode::kNodeNotEmpty, "");
  RestoreBackup(Snapshot());
  ExpectProtected(calls::Delete("v"));
  ExpectProtected({.op = RequestOp::kDeleteVm, .name = "v"});
  Do(calls::SetProtected("v", false));
  Do(calls::Delete("v"));
}

TEST_F(ProtectionTest, FollowsAPreemptedVmThroughTheQueue) {
  AddHosts("a");
  Boot("v", {.vcpus = 8, .preemptible = true, .is_protected = true});
  Boot("high", {.vcpus = 8, .priority = 1, .preempt = true});
  Settle();
  ASSERT_EQ(NodeOf("v"), "");
  ExpectProtected(calls::Delete("v"));
  Do(calls::Delete("high"));
  Settle();
  ExpectRunsOnlyOn("v", "a");
  ExpectProtected(calls::Delete("v"));
}

TEST_F(ProtectionTest, APendingRequestIsCancelledOnlyAfterItIsLifted) {
  const uint64_t request = Do(calls::Submit("v", {.wait = true, .is_protected = true}));
  ExpectProtected(calls::Delete("v"));
  ExpectProtected(calls::Cancel(request));
  Do(calls::SetProtected("v", false));
  Do(calls::Cancel(request));
}

TEST_F(ProtectionTest, APreemptorThatLosesItsNodeStaysQueued) {
  AddNodes("a");
  Do(calls::Submit("low", {.vcpus = 8, .preemptible = true}));
  const uint64_t request =
      Do(calls::Submit("v", {.vcpus = 8, .priority = 1, .preempt = true, .is_protected = true}));
  Do(calls::Fence("a", 0));
  Settle();
  EXPECT_EQ(Op(request).state(), stored::Operation::RUNNING);
}

TEST_F(ProtectionTest, ExcludesDeadlinesAndPendingGangs) {
  Do(calls::Submit("timed", {.wait = true, .wait_seconds = 60}));
  for (const Call& call :
       {calls::SetProtected("timed", true),
        calls::Submit("v", {.wait = true, .wait_seconds = 60, .is_protected = true}),
        calls::SubmitGang({"v", "w"}, {.wait = true, .is_protected = true})})
    ExpectRefused(call, OutcomeCode::kUnsuitable, "protect it once it is placed");
  AddNodes("a");
  Do(calls::SubmitGang({"v", "w"}, {.is_protected = true}));
  ExpectProtected(calls::Delete("w"));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
