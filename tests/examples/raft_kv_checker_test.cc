// The state machine of examples/raft_kv under the checker.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/seed.h"

// The example is meant to be one file.
#define main ExampleMain
#include "examples/raft_kv/raft_kv.cc"
#undef main

namespace blixard::example {
namespace {

constexpr uint64_t kKeys = 30;

std::string ReadAllKeys(const KeyValueMap& map) {
  std::string text;
  for (uint64_t key = 0; key < kKeys; ++key) {
    const Reply reply = map.Read(absl::StrCat("key-", key));
    if (reply.has_result()) absl::StrAppend(&text, key, "=", reply.result(), " ");
  }
  return text;
}

std::string WriteOrSwap(memory::SplitMix& random, raft::FeatureLevel) {
  if (random.Below(20) == 0) return "\xff no request";
  Request request;
  request.set_kind(random.Below(2) == 0 ? Request::WRITE : Request::CAS);
  request.set_key(absl::StrCat("key-", random.Below(kKeys)));
  request.set_value(absl::StrCat(random.Below(3)));
  if (random.Below(2) == 0) request.set_expected(absl::StrCat(random.Below(3)));
  return request.SerializeAsString();
}

TEST(RaftKvTest, PassesTheChecker) {
  const auto create = [] {
    const auto map = std::make_shared<KeyValueMap>();
    return raft::CheckedReplica{.state_machine = map, .read = [map] { return ReadAllKeys(*map); }};
  };
  EXPECT_EQ(raft::CheckStateMachine(
                {.create = create, .next_request = WriteOrSwap, .seed = TestSeed(), .runs = 10}),
            absl::OkStatus());
}

}  // namespace
}  // namespace blixard::example
