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

constexpr uint64_t kKeys = 30;

std::string GetAllKeys(const Shard& shard) {
  std::string text;
  for (uint64_t key = 0; key < kKeys; ++key) {
    absl::StrAppend(&text, key, ": ", shard.Get(absl::StrCat("key-", key)), "\n");
  }
  return text;
}

std::string Put(memory::SplitMix& random, raft::FeatureLevel) {
  constexpr const char* kValues[] = {"", " ", " one", " two words", "  indented "};
  const uint64_t key = random.Below(kKeys);
  return absl::StrCat("key-", key, kValues[random.Below(std::size(kValues))]);
}

TEST(ShardedKvTest, PassesTheChecker) {
  const auto create = [] {
    const auto shard = std::make_shared<Shard>();
    return raft::CheckedReplica{.state_machine = shard,
                                .read = [shard] { return GetAllKeys(*shard); }};
  };
  EXPECT_EQ(raft::CheckStateMachine(
                {.create = create, .next_request = Put, .seed = TestSeed(), .runs = 10}),
            absl::OkStatus());
}

}  // namespace
}  // namespace blixard::example
