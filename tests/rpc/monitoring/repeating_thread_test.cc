#include "rpc/monitoring/repeating_thread.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <thread>

namespace blixard::rpc {
namespace {

using std::chrono::milliseconds;

TEST(RepeatingThreadTest, RepeatsUntilItIsDestroyed) {
  std::atomic<int> calls{0};
  std::optional<RepeatingThread> thread;
  thread.emplace(milliseconds(1), [&] { ++calls; });
  while (calls < 3) std::this_thread::yield();
  EXPECT_FALSE(thread->stopping());
  thread.reset();
  const int last = calls;
  std::this_thread::sleep_for(milliseconds(20));
  EXPECT_EQ(calls, last);
}

TEST(RepeatingThreadTest, ACallUnderWayLearnsThatItIsWaitedFor) {
  std::atomic<bool> begun{false};
  std::atomic<bool> ended{false};
  std::atomic<RepeatingThread*> self{nullptr};
  {
    RepeatingThread thread(milliseconds(1), [&] {
      while (self.load() == nullptr) std::this_thread::yield();
      begun = true;
      while (!self.load()->stopping()) std::this_thread::yield();
      ended = true;
    });
    self = &thread;
    while (!begun) std::this_thread::yield();
  }
  EXPECT_TRUE(ended);
}

TEST(RepeatingThreadTest, AnIntervalThatHasNotPassedIsNotWaitedFor) {
  std::atomic<int> calls{0};
  {
    const RepeatingThread thread(std::chrono::hours(1), [&] { ++calls; });
  }
  EXPECT_EQ(calls, 0);
}

}  // namespace
}  // namespace blixard::rpc
