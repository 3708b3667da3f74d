#include "rpc/cli/known_nodes.h"

#include <fmt/format.h>

#include <string>

#include "absl/container/flat_hash_map.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc {
namespace {

std::string DescribeSize(const scheduler::Resources& size) {
  return fmt::format("{} vCPU, {} GiB memory, {} GiB disk", size.vcpu_milli / 1000.0,
                     size.memory_mib / 1024.0, size.disk_gib);
}

}  // namespace

traces::NodeSpec ToSpec(const v1::Node& node) {
  return {.name = node.name(),
          .capacity = {.vcpu_milli = node.capacity().vcpu_milli(),
                       .memory_mib = node.capacity().memory_mib(),
                       .disk_gib = node.capacity().disk_gib()}};
}

absl::Status CheckSizes(absl::Span<const traces::NodeSpec> nodes,
                        const v1::ListNodesResponse& known) {
  absl::flat_hash_map<std::string, scheduler::Resources> sizes;
  for (const v1::Node& node : known.nodes()) {
    sizes[node.name()] = ToSpec(node).capacity;
  }
  for (const traces::NodeSpec& node : nodes) {
    const auto found = sizes.find(node.name);
    if (found == sizes.end() || found->second == node.capacity) continue;
    return absl::FailedPreconditionError(
        fmt::format("node \"{}\" is already registered with {}, not {}; remove the node first or "
                    "use another name",
                    node.name, DescribeSize(found->second), DescribeSize(node.capacity)));
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
