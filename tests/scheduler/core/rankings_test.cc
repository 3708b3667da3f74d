#include "scheduler/legacy/rankings.h"

#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/core/fleet.h"
#include "scheduler/core/node_scores.h"
#include "scheduler/core/policies.h"
#include "scheduler/state/change_log.h"

namespace blixard::scheduler {
namespace {

class RankingsTest : public ::testing::Test {
 protected:
  RankingsTest() {
    const NodeSpec node = {.name = "a", .capacity = {.vcpu_milli = 64'000, .memory_mib = 65'536}};
    node_ = fleet_.AddNode(node).value();
  }

  // Where it was ranked.
  const Ranking* Ask(size_t number) {
    Shape& shape = shapes_[number];
    shape.spec.resources.vcpu_milli = 1000 * static_cast<uint32_t>(number + 1);
    shape.policy = FindPolicy(kDefaultPolicy);
    scores_.CountAgain(shape);
    EXPECT_EQ(rankings_.FindBest(shape, [](size_t) { return 0.0F; }), Fleet::RowOf(node_));
    return shape.ranking;
  }

  Fleet fleet_;
  NodeId node_ = kNoNode;
  const NodeScores scores_{fleet_};
  Rankings rankings_{scores_};
  std::array<Shape, RankTrees::kTrees + 1> shapes_{};
};

TEST_F(RankingsTest, SixteenShapesShareOneAndTheNextGetsAnother) {
  const Ranking* const first = Ask(0);
  for (size_t number = 1; number < RankTrees::kTrees; ++number) EXPECT_EQ(Ask(number), first);
  EXPECT_NE(Ask(RankTrees::kTrees), first);
}

TEST_F(RankingsTest, ShapesThatNobodyAsksForMakeRoomForOthers) {
  const Ranking* const first = Ask(0);
  for (size_t number = 1; number < RankTrees::kTrees; ++number) Ask(number);
  for (size_t change = 0; change <= ChangeLog::kKept; ++change) fleet_.SetCordoned(node_, false);
  EXPECT_EQ(Ask(RankTrees::kTrees), first);
  Ask(0);  // it comes back
}

}  // namespace
}  // namespace blixard::scheduler
