#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/expect_allocations.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_config.h"

namespace blixard::scheduler {
namespace {

class ChangeAllocationTest : public testing::TestWithParam<size_t> {};

TEST_P(ChangeAllocationTest, APlacementAllocatesOnNeitherSide) {
  const std::string text = "more-than-fifteen-bytes";
  std::vector<std::string> features(GetParam());
  for (size_t i = 0; i < features.size(); ++i) features[i] = absl::StrCat(text, i);
  Scheduler leader;
  const NodeId node = leader.AddNode({.name = text, .capacity = {64'000, 65'536}}).value();
  ASSERT_TRUE(leader.SetCpuFeatures(node, features).ok());
  ASSERT_TRUE(leader.DefineGroup(text, {{.kind = GroupRuleKind::kTogether}}).ok());
  VmConfig config;
  config.name = config.tenant = text;
  config.resources = {1000, 1024};
  config.groups = {text};
  config.labels = {{text, text}};
  config.spec.required = {{.key = text, .op = LabelOperator::kNotIn, .values = {text}}};
  VmConfig plain;
  plain.name = plain.tenant = text;
  plain.resources = config.resources;
  uint64_t id = 1;
  ASSERT_TRUE(leader.PlaceConfig(config, {.id = id}).ok());   // keeps the tenant in use
  ASSERT_TRUE(leader.PlaceConfig(plain, {.id = ++id}).ok());  // and both specs
  Scheduler follower = leader;

  std::string entry;
  const auto on_vm = [&](const Scheduler::VmRecord* before, const Scheduler::VmRecord* after) {
    EXPECT_EQ((before ? before : after)->options.cpu_features.size(), features.size());
  };
  const auto replicate = [&](const auto& change) {
    Scheduler::Recording recording(leader);
    change();
    entry.clear();
    EXPECT_TRUE(recording.Encode(entry).ok());
    recording.Commit(on_vm);
    absl::string_view in = entry;
    EXPECT_TRUE(follower.ApplyChanges(in, on_vm).ok());
  };
  const auto place = [&] {
    ++id;
    EXPECT_TRUE(leader.PlaceConfig(id % 3 == 0 ? plain : config, {.id = id}).ok());
  };
  const auto cycle = [&] {
    replicate(place);
    replicate([&] { leader.Remove(leader.FindById(id).value()); });
    const Scheduler::Recording rolled_back(leader);
    place();
  };
  for (int i = 0; i < 1000; ++i) cycle();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 1000; ++i) cycle());
}

INSTANTIATE_TEST_SUITE_P(CpuFeatures, ChangeAllocationTest, testing::Values(0, 150));

}  // namespace
}  // namespace blixard::scheduler
