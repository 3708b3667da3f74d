// The leases of nodes whose heartbeats come through another replica.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <vector>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class RelayedLeasesTest : public LifecycleTest {
 protected:
  static constexpr raft::ReplicaId kRelay{2};

  // The last heartbeats of "a" and "b" arrive at second 0, and only that of "a" is relayed. Returns
  // the seconds at which their leases expire, if the relay calls until `last_call`.
  std::vector<int> Expiries(int last_call) {
    LifecycleDriver driver(planner());
    const auto at = [](int second) {
      return LifecycleDriver::Time() + std::chrono::seconds(1000 + second);
    };
    driver.Poll(at(0));
    driver.OnRelay(kRelay, at(0));
    EXPECT_TRUE(driver.Heartbeat("a", Node("a").incarnation(), at(0), kRelay).ok());
    EXPECT_TRUE(driver.Heartbeat("b", Node("b").incarnation(), at(0)).ok());
    std::vector<int> expiries(2);
    for (int second = 1; second < 3 * kLease; ++second) {
      if (second <= last_call) driver.OnRelay(kRelay, at(second));
      calls::Body body;
      EXPECT_TRUE(body.ParseFromString(driver.Poll(at(second)).value_or("")));
      std::vector<bool> is_silent(2);
      for (const auto& lease : body.reconcile().leases()) is_silent[lease.node() - 1] = true;
      for (size_t i = 0; i < 2; ++i) {
        if (!is_silent[i] || expiries[i] == 0) expiries[i] = is_silent[i] ? second : 0;
      }
    }
    return expiries;
  }
};

TEST_F(RelayedLeasesTest, OnlyTheNodesOfALostRelayGetAnotherLease) {
  AddHosts("ab");
  constexpr int kExpired = kLease + 2;  // leases are scanned every two seconds
  EXPECT_THAT(Expiries(/*last_call=*/1000), testing::ElementsAre(kExpired, kExpired));
  EXPECT_THAT(Expiries(/*last_call=*/10),
              testing::ElementsAre(/*noticed at*/ 12 + kLease + 1, kExpired));
  // The node had failed before its relay did.
  EXPECT_THAT(Expiries(/*last_call=*/kLease + 10), testing::ElementsAre(kExpired, kExpired));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
