#include "bench/wanted_rows.h"

#include <gtest/gtest.h>

#include <cstdlib>

namespace blixard::bench {
namespace {

TEST(WantedRowsTest, EveryRowIsWantedWithoutTheVariable) {
  unsetenv("BLIXARD_BENCH_ROWS");
  EXPECT_TRUE(IsWanted("commits"));
  EXPECT_TRUE(IsWanted("commits", "C-raft"));
}

TEST(WantedRowsTest, ExpressionMustMatchTheWholeRow) {
  setenv("BLIXARD_BENCH_ROWS", R"(commits(?: vs C\-raft)?|a\ \+\ b,\ (?!(?:hidden)$).+)", 1);
  EXPECT_TRUE(IsWanted("commits"));
  EXPECT_FALSE(IsWanted("commits, p99"));
  EXPECT_TRUE(IsWanted("commits", "C-raft"));
  EXPECT_FALSE(IsWanted("commits", "C-raft, pre-packed"));
  EXPECT_TRUE(IsWanted("a + b, shown"));
  EXPECT_FALSE(IsWanted("a + b, hidden"));
}

}  // namespace
}  // namespace blixard::bench
