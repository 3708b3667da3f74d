#include "raft/runtime/blocking_calls.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

TEST(BlockingCallsTest, OutcomeComesBackAndShowsInReadsOfAllReplicas) {
  ReplicaGroup group(3);
  for (uint64_t id : {1, 2, 3}) group.Start(id);
  Replica& leader = group.replica(group.Elect());
  const absl::StatusOr<std::string> outcome = ProposeAndWait(leader, "hello");
  ASSERT_TRUE(outcome.ok()) << outcome.status();
  EXPECT_EQ(*outcome, "1:hello");
  for (uint64_t id : {1, 2, 3}) {
    ASSERT_TRUE(AwaitReadable(group.replica(id)).ok()) << id;
    EXPECT_EQ(group.state_machine(id).journal().size(), 1u) << id;
  }
}

TEST(BlockingCallsTest, ManyThreadsGetTheirOwnOutcomes) {
  ReplicaGroup group(1);
  group.Start(1);
  Replica& leader = group.replica(group.Elect());
  std::vector<std::thread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&leader, thread] {
      for (int i = 0; i < 50; ++i) {
        const std::string request = absl::StrCat(thread, ".", i);
        const absl::StatusOr<std::string> outcome = ProposeAndWait(leader, request);
        ASSERT_TRUE(outcome.ok()) << outcome.status();
        EXPECT_EQ(outcome->substr(outcome->find(':') + 1), request);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

TEST(BlockingCallsTest, WhatIsRefusedSaysSo) {
  ReplicaGroup group(3);
  for (uint64_t id : {1, 2, 3}) group.Start(id);
  const uint64_t leader = group.Elect();
  Replica& follower = group.replica(leader % 3 + 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(ProposeAndWait(follower, "hello").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(ProposeAndWait(group.replica(leader), "").status()));
}

TEST(BlockingCallsTest, WithoutAMajorityProposalsEndUnknownAndReadsAreRefused) {
  // Isolated while it plans the proposal, the leader cannot step down before appending it.
  ReplicaGroup group({.size = 3, .before_callback = [&group](uint64_t id, Callback callback) {
                        if (callback == Callback::kPlan) group.Isolate(id, true);
                      }});
  for (uint64_t id : {1, 2, 3}) group.Start(id);
  const uint64_t leader = group.Elect();
  EXPECT_TRUE(absl::IsUnknown(ProposeAndWait(group.replica(leader), "hello").status()));
  EXPECT_TRUE(absl::IsUnavailable(AwaitReadable(group.replica(leader))));
}

TEST(BlockingCallsTest, LimitsEndAWait) {
  // The isolated leader must not step down before the limits expire.
  ReplicaGroup group(
      {.size = 3, .configure = [](ReplicaConfig& config) { config.election_ticks = 6000; }});
  for (uint64_t id : {1, 2, 3}) group.Start(id);
  Replica& leader = group.replica(group.Elect());
  EXPECT_TRUE(ProposeAndWait(leader, "hello", absl::Minutes(2)).ok());
  EXPECT_TRUE(AwaitReadable(leader, absl::Minutes(2)).ok());
  group.Isolate(static_cast<uint64_t>(leader.leader()), true);
  EXPECT_TRUE(absl::IsDeadlineExceeded(AwaitReadable(leader, absl::Milliseconds(20))));
  EXPECT_TRUE(absl::IsUnknown(ProposeAndWait(leader, "hello", absl::Milliseconds(20)).status()));
}

// So many callers that the protocol does not wake them itself. Applies wait while `is_held_` is
// set.
class ManyBlockingCallsTest : public ::testing::Test {
 protected:
  static constexpr size_t kCallers = 32;

  ManyBlockingCallsTest() {
    group_.Start(1);
    group_.Elect();
  }

  // Returns once the proposal of each new caller is in an entry. They start one at a time, because
  // after a larger entry, the leader gathers proposals until that entry can be applied.
  void StartCallers(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      callers_.emplace_back([this] {
        const absl::Status status = ProposeAndWait(leader(), "x").status();
        ++(status.ok() ? committed_ : failed_);
      });
      ReplicaGroup::Await([&] { return leader().Status().counters.proposals == callers_.size(); },
                          "the caller's proposal");
    }
  }

  Replica& leader() { return group_.replica(1); }

  std::atomic<bool> is_held_ = false;
  std::atomic<size_t> committed_ = 0;
  std::atomic<size_t> failed_ = 0;
  ReplicaGroup group_{{.size = 1,
                       .configure = [](ReplicaConfig& config) { config.async_tasks = true; },
                       .before_callback =
                           [this](uint64_t, Callback callback) {
                             while (callback == Callback::kApply && is_held_)
                               absl::SleepFor(absl::Milliseconds(1));
                           }}};
  std::vector<std::jthread> callers_;
};

TEST_F(ManyBlockingCallsTest, SuspendedCallersDoNotDelayTheOthers) {
  static std::atomic<bool> is_suspended;
  is_suspended = true;
  const auto previous = std::signal(SIGUSR1, [](int) {
    while (is_suspended) poll(nullptr, 0, 1);
  });
  is_held_ = true;
  StartCallers(kCallers / 2);
  StartCallers(kCallers / 2);
  for (size_t i = 0; i < kCallers / 2; ++i) pthread_kill(callers_[i].native_handle(), SIGUSR1);
  is_held_ = false;
  ReplicaGroup::Await([&] { return committed_ >= kCallers / 2; }, "the running callers");
  EXPECT_TRUE(ProposeAndWait(leader(), "later").ok());
  is_suspended = false;
  callers_.clear();
  EXPECT_EQ(committed_, kCallers) << "a signal does not end a wait";
  std::signal(SIGUSR1, previous);
}

TEST_F(ManyBlockingCallsTest, StopEndsEveryCall) {
  is_held_ = true;
  StartCallers(kCallers);
  const std::jthread stop([this] { leader().Stop(); });
  ReplicaGroup::Await([&] { return leader().Status().is_stopped; }, "the stop");
  is_held_ = false;
  callers_.clear();
  EXPECT_EQ(committed_ + failed_, kCallers);
}

TEST_F(ManyBlockingCallsTest, ResponseToCallerThatHasLeftReachesNoOtherCall) {
  is_held_ = true;
  for (size_t i = 0; i < kCallers; ++i) {
    std::jthread([this] {
      EXPECT_TRUE(absl::IsUnknown(ProposeAndWait(leader(), "left", absl::ZeroDuration()).status()));
    }).join();
  }
  is_held_ = false;
  for (size_t i = kCallers + 1; i < 10 * kCallers; ++i)
    ASSERT_EQ(ProposeAndWait(leader(), "stays").value_or(""), absl::StrCat(i, ":stays"));
}

// The limits sweep the time that a call takes, so some expire just as the response arrives.
TEST_F(ManyBlockingCallsTest, ShortLivedThreadsWithShortLimitsGetOnlyTheirOwnOutcomes) {
  const auto call = [this](size_t caller) {
    for (int i = 0; i < 20; ++i) {
      const std::string request = absl::StrCat(caller, ".", i);
      const absl::Duration limit = i < 19 ? absl::Microseconds(5 * i * i) : absl::Minutes(2);
      const absl::StatusOr<std::string> outcome = ProposeAndWait(leader(), request, limit);
      EXPECT_TRUE(outcome.ok() ? outcome->ends_with(":" + request)
                               : i < 19 && absl::IsUnknown(outcome.status()));
      const absl::Status read = AwaitReadable(leader(), limit);
      EXPECT_TRUE(read.ok() || (i < 19 && absl::IsDeadlineExceeded(read))) << read;
    }
  };
  for (size_t caller = 0; caller < 5 * kCallers; ++caller) {
    callers_.emplace_back(call, caller);
    if (callers_.size() == kCallers) callers_.clear();
  }
}

}  // namespace
}  // namespace blixard::raft
