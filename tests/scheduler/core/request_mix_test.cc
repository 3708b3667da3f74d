#include "scheduler/score/request_mix.h"

#include <gtest/gtest.h>

#include <vector>

#include "scheduler/core/fleet.h"
#include "scheduler/model/demand.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

RequestMix MixOf(const Demand& demand) {
  RequestMix mix;
  std::vector<RequestMix::Asked> asked = {{.demand = demand, .times = 1}};
  mix.Learn(asked);
  return mix;
}

constexpr Demand kVm = {.resources = {.vcpu_milli = 4000, .memory_mib = 1000, .disk_gib = 10}};

TEST(RequestMixTest, WhatNobodyAskedForMakesNothingUseless) {
  const NodeRoom room = {.free = {10'000, 10'000, 0}};
  EXPECT_EQ(RequestMix().UnusableOf(room, {}), 0);
  EXPECT_EQ(RequestMix().UnusableAfter(kVm, room, {}), 0);
}

TEST(RequestMixTest, VcpusThatStayFreeHoweverOftenItFits) {
  const RequestMix mix = MixOf(kVm);
  EXPECT_FLOAT_EQ(mix.UnusableOf({.free = {10'000, 10'000, 100}}, {}), 2000);
  EXPECT_FLOAT_EQ(mix.UnusableOf({.free = {10'000, 1500, 100}}, {}), 6000) << "too little memory";
  EXPECT_FLOAT_EQ(mix.UnusableOf({.free = {10'000, 10'000, 9}}, {}), 10'000) << "too little disk";
  EXPECT_FLOAT_EQ(mix.UnusableAfter(kVm, {.free = {10'000, 10'000, 100}}, {}), 2000);
}

TEST(RequestMixTest, DevicesThatHaveTooLittleLeftOrTooFewVcpusBesideThem) {
  Demand half = kVm;
  half.devices = 1;
  half.device_share = 500;
  half.device_models = 1;
  const RequestMix mix = MixOf(half);
  NodeParts parts = {.device_count = 3};
  parts.devices = {
      {{.model = 0, .free = 1000}, {.model = 0, .free = 400}, {.model = 1, .free = 1000}}};
  EXPECT_FLOAT_EQ(mix.UnusableOf({.free = {10'000, 10'000, 100}}, parts), 1.4F);
  EXPECT_FLOAT_EQ(mix.UnusableOf({.free = {4000, 10'000, 100}}, parts), 1.9F) << "it fits once";
  EXPECT_FLOAT_EQ(mix.UnusableAfter(half, {.free = {10'000, 10'000, 100}}, parts), 1.4F);
}

}  // namespace
}  // namespace blixard::scheduler
