// Interned node labels, and the Profile that released accessors build from them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using NodeLabelsTest = SmallFleetTest;

TEST_F(NodeLabelsTest, ConcurrentReadersGetOneProfile) {
  for (int i = 0; i < 200; ++i) AddInZone(absl::StrCat("n", i), absl::StrCat(i));
  std::array<std::vector<const Profile*>, 4> seen;
  std::vector<std::jthread> readers;
  readers.reserve(seen.size());
  for (std::vector<const Profile*>& profiles : seen) {
    readers.emplace_back([&] {
      for (size_t row = 0; row < fleet_.rows(); ++row) {
        profiles.push_back(&fleet_.profile(row));
        EXPECT_EQ(*FindLabel(profiles.back()->labels, "zone"), absl::StrCat(row));
      }
    });
  }
  readers.clear();
  EXPECT_THAT(seen, testing::Each(seen[0]));
}

TEST_F(NodeLabelsTest, ProfileFollowsRelabelling) {
  const size_t row = Fleet::RowOf(AddInZone("a", "0"));
  for (const char* zone : {"1", "2", "1"}) {
    ASSERT_TRUE(
        scheduler_.UpdateNode({.name = "a", .capacity = Size(16, 64), .labels = {{"zone", zone}}})
            .ok());
    EXPECT_THAT(fleet_.profile(row).labels, testing::ElementsAre(Label{"zone", zone}));
  }
}

}  // namespace
}  // namespace blixard::scheduler
