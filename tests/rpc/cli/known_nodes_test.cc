#include "rpc/cli/known_nodes.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace blixard::rpc {
namespace {

using traces::NodeSpec;

const scheduler::Resources kSmall = {
    .vcpu_milli = 32'000, .memory_mib = 262'144, .disk_gib = 1'000};
const scheduler::Resources kLarge = {
    .vcpu_milli = 64'000, .memory_mib = 262'144, .disk_gib = 1'000};

v1::ListNodesResponse KnownNode(const std::string& name, const scheduler::Resources& size) {
  v1::ListNodesResponse known;
  v1::Node& node = *known.add_nodes();
  node.set_name(name);
  node.mutable_capacity()->set_vcpu_milli(size.vcpu_milli);
  node.mutable_capacity()->set_memory_mib(size.memory_mib);
  node.mutable_capacity()->set_disk_gib(size.disk_gib);
  return known;
}

TEST(KnownNodesTest, TheSameNodeAndNewOnesAreWelcome) {
  const std::vector<NodeSpec> nodes = {{"a", kSmall}, {"b", kLarge}};
  EXPECT_TRUE(CheckSizes(nodes, KnownNode("a", kSmall)).ok());
  EXPECT_TRUE(CheckSizes(nodes, {}).ok());
}

TEST(KnownNodesTest, ANodeInAnotherSizeIsRefusedWithBoth) {
  const std::vector<NodeSpec> nodes = {{"a", kLarge}};
  const absl::Status refused = CheckSizes(nodes, KnownNode("a", kSmall));
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(std::string(refused.message()),
            "node \"a\" is already registered with 32 vCPU, 256 GiB memory, 1000 GiB disk, not 64 "
            "vCPU, 256 GiB memory, 1000 GiB disk; remove the node first or use another name");
}

}  // namespace
}  // namespace blixard::rpc
