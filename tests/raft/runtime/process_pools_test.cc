#include <gtest/gtest.h>

#include <string_view>
#include <vector>

#include "memory_optimization/pool_registry.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica.h"

namespace blixard::raft {
namespace {

uint64_t CountIdleInPool(std::string_view pool) {
  uint64_t idle = 0;
  memory::PoolRegistry::Global().ForEach(
      [&](std::string_view name, const memory::PoolStats& stats) {
        if (name == pool) idle += stats.idle;
      });
  return idle;
}

// Needs a process that has not used the pools.
TEST(ProcessPoolsTest, MinimumIsBuiltAtOnceAndSurvivesTrimming) {
  const auto check = [](std::string_view pool, auto set_minimum, auto acquire) {
    ASSERT_TRUE(set_minimum(2000).ok());
    EXPECT_EQ(CountIdleInPool(pool), 2000U);
    std::vector<decltype(acquire())> burst(3000);
    for (auto& object : burst) object = acquire();
    burst.clear();
    memory::PoolRegistry::Global().TrimIdle();
    EXPECT_EQ(CountIdleInPool(pool), 2000U);
    EXPECT_TRUE(absl::IsFailedPrecondition(set_minimum(10)));
  };
  check("raft_proposal", SetProposalPoolMinSize, AcquireRaftProposal);
  check("raft_message", SetMessagePoolMinSize, AcquireMessage);
}

TEST(ProcessPoolsTest, MessageFreesALargeEntryListAndKeepsASmallOne) {
  Message message;
  message.entries.reserve(kMaxProposalBatches);
  message.Reset();
  EXPECT_EQ(message.entries.capacity(), kMaxProposalBatches);
  message.entries.resize(100'000);
  message.Reset();
  EXPECT_EQ(message.entries.capacity(), 0U);
}

}  // namespace
}  // namespace blixard::raft
