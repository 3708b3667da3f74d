#include "rpc/cli/resource_flags.h"

#include <gtest/gtest.h>

#include "absl/status/status.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

// Six digits would make another amount of it.
TEST(ResourceFlagsTest, LargeAmountsKeepTheirDigits) {
  v1::Resources resources;
  resources.set_vcpu_milli(1'234'567'500);
  resources.set_memory_mib(1024 * 1'234'567 + 512);
  EXPECT_EQ(Describe(resources), "1234567.5 vCPU, 1234567.5 GiB memory, 0 GiB disk");
}

TEST(ResourceFlagsTest, WhatIsNoAmountIsRefusedWithTheBound) {
  v1::Resources resources;
  const ResourceFlags negative = {.vcpu = -3, .memory_gib = 1};
  EXPECT_EQ(negative.FillIn(&resources),
            absl::InvalidArgumentError("--vcpu: want above 0 and up to 2147483.647, got -3"));
  const ResourceFlags too_much = {.vcpu = 2'147'483.648, .memory_gib = 1};
  EXPECT_EQ(
      too_much.FillIn(&resources),
      absl::InvalidArgumentError("--vcpu: want above 0 and up to 2147483.647, got 2147483.648"));

  const ResourceFlags most = {.vcpu = 2'147'483.647, .memory_gib = 1};
  ASSERT_TRUE(most.FillIn(&resources).ok());
  EXPECT_EQ(resources.vcpu_milli(), 2'147'483'647U);
}

}  // namespace
}  // namespace blixard::rpc
