// Clients check the levels of every request's fields, and so do replicas during an upgrade.
#include <gtest/gtest.h>

#include <cstdint>

#include "memory_optimization/expect_allocations.h"
#include "rpc/client/field_levels.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

TEST(LevelCheckAllocationTest, OnlyTheFirstCheckOfATypeAllocates) {
  v1::CreateVmRequest request;
  uint32_t level = LevelOfFields(request);
  EXPECT_EQ(level, 0U);
  (*request.mutable_labels())["app"] = "web";
  request.mutable_needs()->add_tolerations()->set_effect(v1::Toleration::NO_SCHEDULE);
  request.mutable_needs()->set_storage_pool("a-name-that-no-string-holds-inline");
  EXPECT_ALLOCATIONS(0, { level = LevelOfFields(request); });
  EXPECT_EQ(level, 5U);
}

}  // namespace
}  // namespace blixard::rpc
