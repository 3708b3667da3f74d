// A fixture for tests that describe a few nodes and VMs by hand. Sizes are in vCPUs and GiB.
#ifndef BLIXARD_TESTS_SCHEDULER_SMALL_FLEET_H_
#define BLIXARD_TESTS_SCHEDULER_SMALL_FLEET_H_

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {

class SmallFleetTest : public testing::Test {
 protected:
  static Resources Size(uint32_t vcpus, uint32_t memory_gib = 1, uint32_t disk_gib = 0) {
    return {vcpus * 1000, memory_gib * 1024, disk_gib};
  }
  static CellSpec Cell(uint32_t vcpus, uint32_t memory_gib) {
    return {vcpus * 1000, memory_gib * 1024};
  }
  // A member of the group "g".
  static PlaceRequest Member(uint32_t vcpus = 1, const std::string& node = "") {
    return {.vm = {Size(vcpus)}, .groups = {"g"}, .node = node};
  }

  NodeId Add(const NodeSpec& node) { return scheduler_.AddNode(node).value(); }
  NodeId AddInZone(const std::string& name, const std::string& zone, uint32_t vcpus = 16) {
    return Add({.name = name, .capacity = Size(vcpus, 64), .labels = {{"zone", zone}}});
  }
  void DefineGroup(const std::vector<GroupRule>& rules) {
    ASSERT_EQ(scheduler_.DefineGroup("g", rules), absl::OkStatus());
  }
  PlacedVm Adopt(const PlaceRequest& request) { return scheduler_.Adopt(request).value(); }
  size_t Count(const PlaceRequest& request) {
    return scheduler_.CountThatFit(request, 1000).value();
  }
  Misfit Reason(const PlaceRequest& request, NodeId node) {
    return scheduler_.ExplainNode(request, node).value().misfit;
  }

  Scheduler scheduler_;
  const Fleet& fleet_ = scheduler_.fleet();
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_SMALL_FLEET_H_
