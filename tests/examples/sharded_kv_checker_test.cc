// The state machine of examples/sharded_kv under the checker.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/seed.h"

// The example is meant to be one file.
#define main ExampleMain
#include "examples/sharded_kv/sharded_kv.cc"
#undef main

namespace blixard::example {
namespace {

std::string Put(memory::SplitMix& random, raft::FeatureLevel) {
  constexpr const char* kValues[] = {"", " ", " one", " two words", "  indented "};
  const uint64_t key = random.Below(30);
  return absl::StrCat("key-", key, kValues[random.Below(std::size(kValues))]);
}

TEST(ShardedKvTest, PassesTheChecker) {
  const auto create = [] { return raft::CheckedReplica{std::make_shared<Shard>()}; };
  EXPECT_EQ(raft::CheckStateMachine({.create = create, .next_request = Put, .seed = TestSeed()}),
            absl::OkStatus());
}

}  // namespace
}  // namespace blixard::example
