// Preemption while the failover reserve is short, because a host is away.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Five hosts have 11 of their 16 vCPUs booked by preemptible VMs of one vCPU.
class ShortReserveTest : public LifecycleTest {
 protected:
  static constexpr size_t kJobs = 55;

  ShortReserveTest() {
    AddHosts("abcde", 16);
    for (size_t i = 0; i < kJobs; ++i) {
      Do(calls::Submit(absl::StrCat("job", i),
                       {.node = {"abcde"[i % 5]}, .priority = -1, .preemptible = true}));
    }
    Do(calls::SetFailoverReserve(20));
    Wait(3);
  }

  void DrainA() {
    const uint64_t id = Do(calls::Drain("a"));
    Wait(100);
    ASSERT_EQ(Op(id).state(), stored::Operation::SUCCEEDED);
  }
  void SubmitUrgent(const std::string& vm, uint32_t vcpus) {
    Do(calls::Submit(vm, {.vcpus = vcpus, .wait = true, .preempt = true}));
  }
  void ExpectVictims(size_t count) {
    Wait(20);
    EXPECT_EQ(Status("urgent").observed, stored::VM_RUNNING);
    EXPECT_EQ(table().index().pending_names.size(), count);
    size_t disturbed = 0;
    for (size_t i = 0; i < kJobs; ++i) {
      const std::string job = absl::StrCat("job", i);
      disturbed += NodeOf(job.c_str()).empty() || (i % 5 != 0 && hosts.starts(job) > 1);
    }
    EXPECT_EQ(disturbed, count);
  }
};

TEST_F(ShortReserveTest, PreemptorFreesWhatItTakesDuringADrain) {
  DrainA();
  SubmitUrgent("urgent", 1);
  ExpectVictims(1);
  Do(calls::SetCordoned("a", false));
  Wait(5);
  EXPECT_TRUE(table().index().pending_names.empty());
}

TEST_F(ShortReserveTest, PreemptorFreesWhatItTakesAfterAFailure) {
  PowerOffAndFence("a");
  Wait(10);
  SubmitUrgent("urgent", 3);
  ExpectVictims(3);
}

TEST_F(ShortReserveTest, PreemptorLeavesTheRoomOfASilentHostsVms) {
  hosts["a"].PowerOff();
  Wait(kLease + 5);
  SubmitUrgent("urgent", 5);  // a smaller one would fit if the host returned, so it would wait
  ExpectVictims(5);
  EXPECT_EQ(Op(PowerOffAndFence("a")).state(), stored::Operation::SUCCEEDED);
}

TEST_F(ShortReserveTest, GangFreesWhatItTakes) {
  DrainA();
  Do(calls::SubmitGang({"urgent", "second"}, {.vcpus = 2, .wait = true, .preempt = true}));
  ExpectVictims(4);
}

TEST_F(ShortReserveTest, ConcurrentPreemptorsEachFreeWhatTheyTake) {
  DrainA();
  for (const char* vm : {"first", "second", "urgent"}) SubmitUrgent(vm, 1);
  ExpectVictims(3);
}

// 25 vCPUs are free, of which 16 are reserved.
TEST_F(ShortReserveTest, PreemptorStillKeepsAReserveThatIsWhole) {
  for (const char* vm : {"x", "y"}) Boot(vm, {.vcpus = 4});
  SubmitUrgent("urgent", 3);
  ExpectVictims(2);
}

TEST_F(ShortReserveTest, VmThatCannotPreemptIsStillRefused) {
  DrainA();
  ExpectRefused(calls::Submit("plain"), OutcomeCode::kNoFit, "failover reserve");
  ExpectRefused(calls::Submit("low", {.priority = -1, .preempt = true}), OutcomeCode::kNoFit,
                "failover reserve");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
