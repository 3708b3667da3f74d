// The pending queue, reservations and preemption.
#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/editor/pending_queue.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using QueueTest = LifecycleTest;

TEST_F(QueueTest, OrderIsPriorityThenFairShareThenAge) {
  AddNodes("a", 4);
  Do(Place("base", {.vcpus = 4, .tenant = "large"}));
  Do(Submit("v", {.tenant = "large", .wait = true}));
  Do(Submit("old", {.tenant = "small", .wait = true}));
  Do(Submit("new", {.tenant = "small", .wait = true}));
  Do(Submit("urgent", {.priority = 1, .wait = true}));
  Elect();
  std::string node = "b";
  for (const VmKey& next :
       {VmKey("urgent"), VmKey("small", "old"), VmKey("small", "new"), VmKey("large", "v")}) {
    AddNodes(node, 1);
    Wait(1);
    EXPECT_EQ(NodeOf(next), node) << next.name;
    ++node[0];
  }
}

TEST_F(QueueTest, ReleaseWakesOnlyRequestsThatCouldUseIt) {
  AddNodes("a");
  Do(Place("small"));
  Do(Place("large", {.vcpus = 7}));
  const uint64_t request = Do(Submit("v", {.vcpus = 4, .wait = true}));
  Wait(1);
  ExpectBlocked(request, "v", "insufficient vCPU");
  const uint64_t work = planner().planned().engine().work;
  Do(Delete("small"));
  EXPECT_FALSE(planner().GetControllerStatus().has_work);
  Wait(1);
  EXPECT_EQ(planner().planned().engine().work, work);
  Do(Delete("large"));
  Wait(1);
  EXPECT_EQ(Op(request).state(), Operation::SUCCEEDED);
}

TEST_F(QueueTest, RequestGetsACurrentReasonWhenItBecomesTheOldest) {
  AddNodes("a");
  Do(Place("full", {.vcpus = 8}));
  Do(Submit("first", {.wait = true}));
  const uint64_t second = Do(Submit("second", {.wait = true}));
  Wait(1);
  Do(calls::SetCordoned("a", true));
  Wait(1);
  Do(Delete("first"));
  Wait(1);
  ExpectBlocked(second, "second", "cordoned");
}

TEST_F(QueueTest, RequestOverQuotaWaitsForItsTenant) {
  AddNodes("a");
  Call quota = {.op = RequestOp::kSetQuota, .name = "t"};
  TenantQuota one;
  one.amounts.vms = 1;
  EncodeQuota(one, quota.body);
  Do(quota);
  Do(Place("u", {.tenant = "t"}));
  ExpectBlocked(Do(Submit("v", {.tenant = "t", .wait = true})), "v", "quota");
  Do(Delete("u", "t"));
  Wait(1);
  EXPECT_EQ(NodeOf({"t", "v"}), "a");
}

TEST_F(QueueTest, GangWaitsAsAWholeAndKeepsItsNames) {
  AddNodes("a");
  Do(SubmitGang({"u", "v"}, {.vcpus = 8, .wait = true}));
  Wait(1);
  EXPECT_EQ(UsedVcpus("a"), 0U);
  ExpectRefused({.op = RequestOp::kCreateVm, .name = "v", .resources = Size(1)}, kAlreadyExists,
                "");
  ExpectRefused(Delete("v"), kUnsuitable, "pending gang");
  AddNodes("b");
  Wait(1);
  EXPECT_EQ(UsedVcpus("a") + UsedVcpus("b"), 16U);
}

// In request order, "small" takes the only node that "large" fits, which hides any other limit.
class MixedGangTest : public LifecycleTest {
 protected:
  void ExpectWaitsOnlyUntil(const Call& limit, const Call& lift) {
    Do(Configure(
        [](stored::Settings& all) { all.set_default_policy(stored::Settings::MOST_AVAILABLE); }));
    AddNodes("z", 1);
    Do(Place("other", {.tenant = "t"}));
    Do(limit);
    const uint64_t id =
        Do(SubmitGang({"small", "large", "last"}, {.vcpus = 2, .tenant = "t", .wait = true}));
    Call resize = Resize("large", Size(4));
    resize.tenant = "t";
    Do(resize);
    AddNodes("a", 4);
    AddNodes("bc", 2);
    Wait(1);
    ASSERT_EQ(Op(id).reason(), "no node fits: insufficient vCPU");
    Do(lift);
    Wait(1);
    EXPECT_EQ(Op(id).state(), Operation::SUCCEEDED);
  }
};

TEST_F(MixedGangTest, StartsWhenTheFailoverReserveIsLowered) {
  ExpectWaitsOnlyUntil(SetFailoverReserve(20), SetFailoverReserve(0));
}

TEST_F(MixedGangTest, StartsWhenTheQuotaIsRaised) {
  ExpectWaitsOnlyUntil(SetVmQuota("t", 3), SetVmQuota("t", 4));
}

TEST_F(MixedGangTest, StartsWhenASmallVmReleasesQuota) {
  Call remove = Delete("other");
  remove.tenant = "t";
  ExpectWaitsOnlyUntil(SetVmQuota("t", 3), remove);
}

// Each attempt of such a gang is a search, which would slow down all placements.
TEST_F(QueueTest, PlacementDoesNotWakeARequestThatWaitsForARelease) {
  const Ledger& ledger = state().ledger();
  const ReleasedCapacity released;
  const stored::Submission request = table().submission(Do(Submit("v", {.wait = true})));
  PendingQueue queue;
  for (const uint64_t id : {1U, 2U}) queue.Add(id, request, /*state=*/id);
  queue.BeginRound(ledger, released);
  queue.Sleep(1, WakeOn::kRelease, {}, ledger);
  queue.Sleep(2, WakeOn::kAnyChange, {}, ledger);
  queue.OnPlacement();
  queue.BeginRound(ledger, released);
  EXPECT_EQ(queue.Next(ledger, released), 2U);
  queue.Remove(2);
  queue.OnRelease();
  queue.BeginRound(ledger, released);
  EXPECT_EQ(queue.Next(ledger, released), 1U);
}

TEST_F(QueueTest, QueueIsBoundedAndRequestsExpireOrAreDeleted) {
  Do(Configure([](stored::Settings& settings) { settings.set_max_pending(2); }));
  const uint64_t expiring = Do(Submit("u", {.wait = true, .wait_seconds = 5}));
  const uint64_t deleted = Do(Submit("v", {.wait = true}));
  ExpectRefused(Submit("w", {.wait = true}), kLimitReached, "queue is full");
  Do(Delete("v"));
  EXPECT_EQ(Op(deleted).state(), Operation::CANCELLED);
  Wait(5);
  EXPECT_EQ(Op(expiring).state(), Operation::RUNNING);
  Wait(1);
  EXPECT_EQ(Op(expiring).state(), Operation::FAILED);
  EXPECT_TRUE(table().index().pending_names.empty());
}

TEST_F(QueueTest, ReservedCapacityServesOnlyItsTenantUntilTheDeadline) {
  AddNodes("a");
  ExpectRefused(Reserve(3, {.vcpus = 4, .tenant = "t", .wait_seconds = 10}), kUnsuitable,
                "only 2 of 3");
  Do(Reserve(2, {.vcpus = 4, .tenant = "t", .wait_seconds = 10}));
  Do(Submit("other", {.wait = true}));
  Do(Place("exact", {.vcpus = 4, .tenant = "t"}));
  Do(Submit("part", {.tenant = "t"}));
  Elect();
  Wait(5);
  EXPECT_EQ(UsedVcpus("a"), 8U);
  EXPECT_EQ(NodeOf("other"), "");
  Wait(10);
  EXPECT_EQ(NodeOf("other"), "a");
  EXPECT_EQ(UsedVcpus("a"), 6U);
}

TEST_F(QueueTest, ReservationLeavesADrainedNode) {
  AddNodes("a");
  Do(Reserve(2, {.tenant = "t", .wait_seconds = 100}));
  AddNodes("b");
  Do(Drain("a"));
  Wait(1);
  EXPECT_EQ(UsedVcpus("a"), 0U);
  EXPECT_EQ(UsedVcpus("b"), 2U);
}

TEST_F(QueueTest, PreemptionIsOptInOnBothSidesAndPrioritiesAreCapped) {
  AddNodes("a");
  Do(Submit("fixed", {.vcpus = 4}));
  Do(Submit("v", {.vcpus = 4, .priority = 1, .preemptible = true}));
  ExpectRefused(Submit("w", {.priority = 2}), kNoFit, "insufficient");
  ExpectRefused(Submit("w", {.priority = 1, .preempt = true}), kNoFit, "insufficient");
  ExpectRefused(Submit("w", {.vcpus = 8, .priority = 2, .preempt = true}), kNoFit, "insufficient");
  const Call by_tenant = Submit("w", {.tenant = "t", .priority = 2, .preempt = true});
  ExpectRefused(by_tenant, kQuota, "exceeds the cap of 0");
  Do(Lifecycle("t", [](Body& body) {
    body.mutable_set_policy()->set_kind(stored::Policy::TENANT);
    body.mutable_set_policy()->set_name("t");
    body.mutable_set_policy()->set_max_priority(2);
  }));
  EXPECT_EQ(DryRun(by_tenant).effects.at(0).vm, "v");
  const uint64_t request = Do(by_tenant);
  EXPECT_EQ(Status("v").observed, stored::VM_STOPPING);
  Do(Cancel(request));
  EXPECT_EQ(Status("v").observed, stored::VM_STARTING);
  EXPECT_EQ(UsedVcpus("a"), 8U);
}

TEST_F(QueueTest, VictimUsesItsBudgetUntilItReturnsUnchanged) {
  AddHosts("a");
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(SetBudget("g", 1));
  Boot("u", {.vcpus = 4, .group = "g", .preemptible = true});
  Boot("v", {.vcpus = 4, .group = "g", .priority = 1, .preemptible = true});
  const VmDetails before = DescribeVm(state(), "u").value();
  Boot("first", {.vcpus = 4, .priority = 2, .preempt = true});
  EXPECT_EQ(Status("u").observed, stored::VM_PENDING);
  ExpectRefused(Submit("second", {.priority = 2, .preempt = true}), kNoFit, "");
  Do(Delete("first"));
  Wait(5);
  ExpectRunsOnlyOn("u", "a");
  const VmDetails after = DescribeVm(state(), "u").value();
  EXPECT_TRUE(after.id == before.id && after.needs == before.needs &&
              after.labels == before.labels);
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
