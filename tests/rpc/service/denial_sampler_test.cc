#include "rpc/service/denial_sampler.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

namespace blixard::rpc {
namespace {

constexpr DenialSampler::Time kWindowStart{};

TEST(DenialSamplerTest, FloodFromOneHostHidesNoOtherHost) {
  DenialSampler sampler;
  for (uint32_t i = 0; i < DenialSampler::kMaxPerHost; ++i) {
    ASSERT_EQ(sampler.Sample("a", kWindowStart), 0U);
  }
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(sampler.Sample("a", kWindowStart), std::nullopt);
  EXPECT_EQ(sampler.Sample("b", kWindowStart), 1000U);
  EXPECT_EQ(sampler.Sample("a", kWindowStart + DenialSampler::kWindow), 0U);
}

TEST(DenialSamplerTest, ManyHostsShareALimit) {
  DenialSampler sampler;
  for (uint32_t i = 0; i < DenialSampler::kMaxTotal; ++i) {
    ASSERT_EQ(sampler.Sample(std::to_string(i), kWindowStart), 0U);
  }
  EXPECT_EQ(sampler.Sample("a", kWindowStart), std::nullopt);
  EXPECT_EQ(sampler.Sample("a", kWindowStart + DenialSampler::kWindow), 1U);
}

}  // namespace
}  // namespace blixard::rpc
