// blixardctl node top, vm top and vm report-load. Add them after the commands node and vm.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_table.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct TopFlags {
  bool by_memory = false;
  uint32_t limit = 0;
  std::string tenant;
  std::string node;
};

std::string Cores(bool is_known, uint64_t milli) {
  return is_known ? fmt::format("{:.2f}", static_cast<double>(milli) / 1000) : "unknown";
}

std::string Gib(bool is_known, uint64_t mib) {
  return is_known ? fmt::format("{:.1f}", static_cast<double>(mib) / 1024) : "unknown";
}

double ShareOf(uint64_t part, uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(std::max<uint64_t>(whole, 1));
}

std::string Percent(bool is_known, uint64_t part, uint64_t whole) {
  return is_known ? fmt::format("{:.0f}%", 100 * ShareOf(part, whole)) : "-";
}

// The highest first.
void SortAndLimit(const TopFlags& flags, auto& rows, const auto& key) {
  std::stable_sort(rows.pointer_begin(), rows.pointer_end(),
                   [&](const auto* left, const auto* right) { return key(*left) > key(*right); });
  if (flags.limit > 0 && std::cmp_greater(rows.size(), flags.limit))
    rows.erase(rows.begin() + flags.limit, rows.end());
}

TextTable TabulateNodeLoads(const v1::ListNodeLoadsResponse& all) {
  TextTable table({"name", ">demand", ">CPU", ">cores", ">vCPUs", ">used GiB", ">mem", ">GiB",
                   ">booked GiB", "notes"});
  for (const v1::NodeLoad& node : all.nodes()) {
    const v1::MeasuredLoad& load = node.load();
    std::string notes = node.above_threshold() ? "overloaded" : "";
    if (load.unmeasured_vms() > 0)
      absl::StrAppend(&notes, notes.empty() ? "" : ", ", load.unmeasured_vms(), " VMs unmeasured");
    table.Add({node.name(), Cores(load.has_cpu_milli(), load.cpu_milli()),
               Percent(load.has_cpu_milli(), load.cpu_milli(), node.physical().vcpu_milli()),
               FormatAmount(node.physical().vcpu_milli(), 1000),
               FormatAmount(node.booked().vcpu_milli(), 1000),
               Gib(load.has_memory_mib(), load.memory_mib()),
               Percent(load.has_memory_mib(), load.memory_mib(), node.physical().memory_mib()),
               Gib(true, node.physical().memory_mib()), Gib(true, node.booked().memory_mib()),
               notes});
  }
  return table;
}

absl::Status TopNodes(const TopFlags& flags, const CommandContext& context) {
  auto all = OperationCalls{context}.List(v1::ListNodeLoadsRequest());
  if (!all.ok()) return all.status();
  SortAndLimit(flags, *all->mutable_nodes(), [&](const v1::NodeLoad& node) {
    return flags.by_memory ? ShareOf(node.load().memory_mib(), node.physical().memory_mib())
                           : ShareOf(node.load().cpu_milli(), node.physical().vcpu_milli());
  });
  return PrintListing(context, all, TabulateNodeLoads);
}

TextTable TabulateVmLoads(const v1::ListVmLoadsResponse& all) {
  TextTable table(
      {"name", "node", ">demand", ">peak", ">vCPUs", ">used GiB", ">booked GiB", ">samples"});
  for (const v1::VmLoad& vm : all.vms()) {
    table.Add({VmName(vm.tenant(), vm.name()), vm.node(), Cores(vm.has_cpu_milli(), vm.cpu_milli()),
               Cores(vm.has_peak_cpu_milli(), vm.peak_cpu_milli()),
               FormatAmount(vm.booked().vcpu_milli(), 1000),
               Gib(vm.has_memory_mib(), vm.memory_mib()), Gib(true, vm.booked().memory_mib()),
               absl::StrCat(vm.samples())});
  }
  return table;
}

absl::Status TopVms(const TopFlags& flags, const CommandContext& context) {
  v1::ListVmLoadsRequest request;
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  request.set_node(flags.node);
  auto all = OperationCalls{context}.List(request);
  if (!all.ok()) return all.status();
  SortAndLimit(flags, *all->mutable_vms(), [&](const v1::VmLoad& vm) {
    return flags.by_memory ? vm.memory_mib() : vm.cpu_milli();
  });
  return PrintListing(context, all, TabulateVmLoads);
}

void AddTopFlags(CLI::App& top, const std::shared_ptr<TopFlags>& flags) {
  AddChoice<bool>(
      top, "--sort", {{"cpu", false}, {"memory", true}},
      [flags](bool by_memory) { flags->by_memory = by_memory; },
      "Resource whose highest use comes first. Default: cpu");
  top.add_option("--limit", flags->limit, "Maximum number of rows. Default: all");
}

}  // namespace

void AddLoadCommands(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<TopFlags>();
  CLI::App& nodes = *app.get_subcommand("node")->add_subcommand(
      "top", "Show the nodes' measured load beside their bookings");
  AddTopFlags(nodes, flags);
  nodes.footer(
      "Demand is in cores, and includes the time that guests wait for a CPU. It is the mean over "
      "the latest load interval.\n\nExample:\n  blixardctl node top --limit 10");
  RunStep(nodes, flags, context, TopNodes);

  CLI::App& vms = *app.get_subcommand("vm")->add_subcommand(
      "top", "Show the running VMs' measured load beside their sizes");
  AddTopFlags(vms, flags);
  vms.add_option("--tenant", flags->tenant,
                 "Only the VMs of this tenant. Default: the context's tenant, or all");
  vms.add_option("--node", flags->node, "Only the VMs on this node");
  vms.footer(
      "Demand is in cores. The peak is that of the VM's history, which has up to 288 "
      "samples.\n\nExample:\n  blixardctl vm top --node rack1-a");
  RunStep(vms, flags, context, TopVms);

  AddReportLoad(*app.get_subcommand("vm"), context);
}

}  // namespace blixard::rpc
