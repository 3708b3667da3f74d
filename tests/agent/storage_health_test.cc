#include "agent/reconcile/storage_health.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace blixard::agent {
namespace {

class StorageHealthTest : public ::testing::Test {
 protected:
  HostStatus Judge(const std::vector<DefinedGuest>& guests) const {
    return AddStorageHealth(host_, storage_, guests);
  }

  HostStatus host_ = {.templates = std::vector<TemplateStatus>{{.name = "old"}, {.name = "web"}}};
  StorageStatus storage_ = {.faults = {{"old", "/old hangs"}}};
};

TEST_F(StorageHealthTest, FaultThatNoRunningGuestUsesBlocksOnlyItsTemplate) {
  HostStatus want = host_;
  want.templates->front().problem = "/old hangs";
  want.templates->front().has_storage_fault = true;
  EXPECT_EQ(Judge({{.template_name = "web"}, {.is_stopped = true, .template_name = "old"}}), want);
}

TEST_F(StorageHealthTest, GuestThatMayUseTheStorageMakesTheNodeUnhealthy) {
  HostStatus want = host_;
  want.problem = "/old hangs; repair it, since the guests that use it are stalled";
  for (const char* const name : {"old", ""}) EXPECT_EQ(Judge({{.template_name = name}}), want);
  storage_ = {};
  EXPECT_EQ(Judge({{.template_name = ""}}), host_);
}

TEST_F(StorageHealthTest, NodeIsUnhealthyIfAFaultLeavesNoWorkingTemplate) {
  storage_.faults["web"] = "/old hangs";
  EXPECT_EQ(Judge({}).problem, "/old hangs");
  storage_.faults.erase("web");
  host_.templates->back().problem = "invalid XML";
  EXPECT_EQ(Judge({}).problem, "/old hangs");
  storage_ = {};
  EXPECT_EQ(Judge({}), host_);
}

TEST_F(StorageHealthTest, FaultPrecedesTheProblemThatItMayHaveCaused) {
  host_.problem = "libvirt hangs";
  EXPECT_EQ(Judge({}).problem, "/old hangs; libvirt hangs");
}

}  // namespace
}  // namespace blixard::agent
