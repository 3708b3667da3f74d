// Interned node labels, and the Profile that released accessors build from them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>

#include "scheduler/core/scheduler.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using NodeLabelsTest = SmallFleetTest;

TEST_F(NodeLabelsTest, ProfileFollowsRelabelling) {
  const size_t row = Fleet::RowOf(AddInZone("a", "0"));
  for (const char* zone : {"1", "2", "1"}) {
    ASSERT_TRUE(
        scheduler_.UpdateNode({.name = "a", .capacity = Size(16, 64), .labels = {{"zone", zone}}})
            .ok());
    EXPECT_THAT(fleet_.attributes(row).Copy().labels, testing::ElementsAre(Label{"zone", zone}));
  }
}

}  // namespace
}  // namespace blixard::scheduler
