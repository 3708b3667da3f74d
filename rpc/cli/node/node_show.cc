#include "rpc/cli/node/node_show.h"

#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/events_command.h"
#include "rpc/cli/listing_flags.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct NodeShowFlags {
  std::string name;
  ListingFlags<v1::Node> listing;
  ReadFlags reads;
};

// GPUs, NUMA cells and extended resources, without their usage.
std::vector<std::string> DescribeHardware(const v1::NodeTraits& traits) {
  std::vector<std::string> parts;
  if (!traits.cells().empty()) parts.push_back(fmt::format("{} NUMA cells", traits.cells().size()));
  for (const v1::NamedAmount& other : traits.others()) {
    parts.push_back(fmt::format("{} {}", other.amount(), other.name()));
  }
  for (const v1::CellResource& each : traits.cell_resources())
    parts.push_back(fmt::format("{} {}", absl::StrJoin(each.amounts(), "+"), each.name()));
  for (const v1::Gpus& gpus : traits.gpus())
    parts.push_back(fmt::format("{} x {}", gpus.count(), gpus.model()));
  return parts;
}

absl::Status GetNode(const NodeShowFlags& flags, const CommandContext& context) {
  const auto print = [&](const v1::GetNodeResponse& found) {
    PrintFields(FieldsOf(found.node()));
    v1::ListEventsRequest events;
    events.set_consistency(flags.reads.consistency());
    events.set_node(flags.name);
    events.set_nodes_only(true);
    PrintLatestEvents(context, events);
  };
  return PrintResponse(context, FindNode(context, flags.name, flags.reads.consistency()), print);
}

std::vector<std::string> StatesOf(const v1::Node& node) {
  std::vector<std::string> states = {absl::AsciiStrToLower(
      absl::StrReplaceAll(v1::NodeStatus::State_Name(node.status().state()), {{"_", "-"}}))};
  if (node.traits().cordoned()) states.emplace_back("cordoned");
  if (node.status().in_maintenance()) states.emplace_back("maintenance");
  return states;
}

std::string SummarizeNode(const v1::Node& node) {
  const v1::NodeTraits& traits = node.traits();
  std::vector<std::string> parts;
  const auto add = [&](const char* prefix, const std::string& text) {
    if (!text.empty()) parts.push_back(prefix + text);
  };

  if (node.status().incarnation() != 0) parts.emplace_back("agent");
  add("operation ", absl::StrJoin(node.status().operations(), ","));

  if (!traits.taints().empty()) parts.emplace_back("tainted");
  add("reserved for ", absl::StrJoin(traits.tenants(), ","));
  if (traits.reserved().ByteSizeLong() > 0) add("host reserves ", Describe(traits.reserved()));
  add("storage pool ", node.default_storage_pool());
  add("overcommit ", DescribeOvercommit(traits.overcommit()));
  add("", absl::StrJoin(DescribeHardware(traits), ", "));
  uint64_t gpu_milli = 0;
  for (const v1::GpuUsage& gpu : node.gpus()) gpu_milli += gpu.used_milli();
  if (!node.gpus().empty()) {
    parts.push_back(fmt::format("{}/{} GPUs used", FormatMilli(gpu_milli), node.gpus().size()));
  }
  if (!traits.failed_gpus().empty()) add("failed ", DescribeIndexes("GPU", traits.failed_gpus()));
  return absl::StrJoin(parts, "; ");
}

TextTable TabulateNodes(const v1::ListNodesResponse& all, bool show_labels) {
  std::vector<std::string> headings = {
      ">id", "name", ">VMs", ">vCPU used", ">memory GiB used", ">disk GiB used", "state", "notes"};
  if (show_labels) headings.emplace_back("labels");
  TextTable table(headings);
  for (const v1::Node& node : all.nodes()) {
    const v1::Resources& used = node.used();
    const v1::Resources& capacity = node.capacity();
    table.Add(
        {absl::StrCat(node.node_id()), node.name(), absl::StrCat(node.vms()),
         fmt::format("{:.1f}/{:.1f}", used.vcpu_milli() / 1000.0, capacity.vcpu_milli() / 1000.0),
         fmt::format("{:.1f}/{:.1f}", used.memory_mib() / 1024.0, capacity.memory_mib() / 1024.0),
         absl::StrCat(used.disk_gib(), "/",
                      node.traits().disk_unknown() ? "unknown" : absl::StrCat(capacity.disk_gib())),
         absl::StrJoin(StatesOf(node), ","), SummarizeNode(node),
         absl::StrJoin(FormatLabels(node.traits().labels()), ",")});
  }
  return table;
}

absl::Status ListNodes(const NodeShowFlags& flags, const CommandContext& context) {
  v1::ListNodesRequest request;
  request.set_page_size(kListPageSize);
  request.set_consistency(flags.reads.consistency());
  const absl::Status valid = AddExpressions(flags.listing.selectors, request.mutable_labels());
  if (!valid.ok()) return OfFlag("--label", valid);
  auto all = AskForAll(context, request);
  if (all.ok()) flags.listing.Apply(*all->mutable_nodes(), StatesOf);
  return PrintListing(context, all, [&](const auto& shown) {
    return TabulateNodes(shown, flags.listing.show_labels);
  });
}

}  // namespace

absl::StatusOr<v1::ListNodesResponse> ListReplicaHosts(const CommandContext& context) {
  v1::ListNodesRequest request;
  AddExpressions({kReplicaLabel}, request.mutable_labels()).IgnoreError();
  return AskForAll(context, request);
}

void AddNodeGet(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<NodeShowFlags>();
  CLI::App& get = *node.add_subcommand("get", "Show a node, with its usage per NUMA cell and GPU");

  flags->reads.AddTo(get);
  get.footer(
      "To see its VMs, use blixardctl vm list --node.\n\nExample:\n  blixardctl node get rack1-a");
  RunForEach(get, flags, context, GetNode,
             {.kind = ObjectKind::kNode, .name = &flags->name, .use = Targets::Use::kRead});
}

void AddNodeList(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<NodeShowFlags>();
  CLI::App& list = *node.add_subcommand("list", "List nodes with their usage and capacity");
  const auto by = [](auto key) { return ListingFlags<v1::Node>::By(key); };
  flags->listing.AddTo(
      list,
      {"ready", "unheard", "silent", "fenced", "awaiting-report", "unhealthy", "cordoned",
       "maintenance"},
      {{"name", by([](const v1::Node& each) { return std::string_view(each.name()); })},
       {"state", by(StatesOf)},
       {"vms", by([](const v1::Node& each) { return each.vms(); })},
       {"vcpu", by([](const v1::Node& each) { return each.used().vcpu_milli(); })},
       {"memory", by([](const v1::Node& each) { return each.used().memory_mib(); })},
       {"disk", by([](const v1::Node& each) { return each.used().disk_gib(); })}});
  flags->reads.AddTo(list);
  list.footer(
      "Examples:\n  blixardctl node list -l zone=north --sort memory --reverse\n"
      "  blixardctl node list --state silent,fenced -o name");
  RunStep(list, flags, context, ListNodes);
}

absl::StatusOr<v1::GetNodeResponse> FindNode(const CommandContext& context, const std::string& name,
                                             v1::Consistency consistency) {
  v1::GetNodeRequest get;
  get.set_name(name);
  get.set_consistency(consistency);
  return context.Ask(get);
}

}  // namespace blixard::rpc
