#include "rpc/monitoring/watchdog.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <thread>

namespace blixard::rpc {
namespace {

TEST(WatchdogTest, HungStepIsAStallUntilItReturns) {
  Watchdog watchdog(std::chrono::seconds(10));
  std::promise<void> resume;
  std::thread thread(
      watchdog.Watch("the fencer", [resumed = resume.get_future().share()] { resumed.wait(); }));
  while (watchdog.FindStall().empty()) watchdog.Advance(std::chrono::seconds(1));
  EXPECT_EQ(watchdog.FindStall(), "a step of the fencer has not finished for 11s");
  resume.set_value();
  thread.join();
  watchdog.Advance(std::chrono::hours(1));
  EXPECT_EQ(watchdog.FindStall(), "");
}

TEST(WatchdogTest, ExemptWaitsAndProgressAreNoStall) {
  Watchdog watchdog(std::chrono::seconds(10));
  watchdog.Watch("the fencer", [&] {
    {
      const Watchdog::Exemption command;
      watchdog.Advance(std::chrono::hours(1));
      EXPECT_EQ(watchdog.FindStall(), "");
    }
    watchdog.Advance(std::chrono::seconds(9));
    Watchdog::ReportProgress();
    watchdog.Advance(std::chrono::seconds(9));
    EXPECT_EQ(watchdog.FindStall(), "");
    watchdog.Advance(std::chrono::seconds(9));
    EXPECT_NE(watchdog.FindStall(), "");
  })();
}

}  // namespace
}  // namespace blixard::rpc
