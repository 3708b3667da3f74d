#include "rpc/cli/watch_command.h"

#include <fmt/format.h>

#include <cstdint>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/placement_words.h"

namespace blixard::rpc {
namespace {

struct WatchFlags {
  std::optional<uint64_t> after;
  std::optional<std::string> tenant;
  std::string node;
  uint64_t count = 0;
};

std::string Describe(const v1::Change& change) {
  switch (change.kind()) {
    case v1::Change::NODE:
      return fmt::format("node {}: {:g} vCPU, {:g} GiB memory, {} GiB disk", change.node_name(),
                         change.resources().vcpu_milli() / 1000.0,
                         change.resources().memory_mib() / 1024.0, change.resources().disk_gib());
    case v1::Change::NODE_GONE:
      return fmt::format("node {} removed", change.node_name());
    case v1::Change::VM:
      return fmt::format("VM {} on node {}: {:g} vCPU, {:g} GiB memory",
                         VmName(change.tenant(), change.vm_name()), change.node_name(),
                         change.resources().vcpu_milli() / 1000.0,
                         change.resources().memory_mib() / 1024.0);
    case v1::Change::VM_GONE:
      return fmt::format("VM {} deleted from node {}", VmName(change.tenant(), change.vm_name()),
                         change.node_name());
    default:
      return "unknown event type; upgrade blixardctl";
  }
}

absl::Status Watch(const WatchFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::WatchRequest request;
  if (flags.tenant) request.set_tenant(*flags.tenant);
  request.set_node(flags.node);
  if (flags.after) {
    request.set_after_index(*flags.after);
  } else {
    v1::ListNodesRequest first;
    first.set_page_size(1);
    const absl::StatusOr<v1::ListNodesResponse> now = (*client)->Ask(first);
    if (!now.ok()) return now.status();
    request.set_after_index(now->applied_index());
  }
  uint64_t shown = 0;
  return (*client)->Watch(request, [&](const v1::WatchResponse& response) {
    for (const v1::Change& change : response.changes()) {
      std::cout << (context.json() ? ToJson(change)
                                   : fmt::format("{:>8}  {}", change.index(), Describe(change)))
                << std::endl;
      if (++shown == flags.count || !std::cout) return false;
    }
    return true;
  });
}

}  // namespace

void AddWatchCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<WatchFlags>();
  CLI::App* const watch =
      app.add_subcommand("watch", "Stream changes to nodes and VMs, one per line");
  watch->add_option("--after", flags->after,
                    "Start after this log index, taken from the first output column or from "
                    "applied_index of a listing. Default: new changes only");
  watch->add_option("--tenant", flags->tenant, "Watch only the VMs of this tenant");
  watch->add_option("--node", flags->node, "Watch only this node and its VMs");
  watch->add_option("--count", flags->count, "Exit after this many changes; 0 means no limit")
      ->capture_default_str();
  watch->footer(
      "If a replica stops, the watch fails over to another replica without gaps or duplicates.\n\n"
      "Examples:\n"
      "  blixardctl watch --tenant blue\n"
      "  blixardctl watch --after 0 --output json");
  RunStep(*watch, flags, context, Watch);
}

}  // namespace blixard::rpc
