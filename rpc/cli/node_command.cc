#include "rpc/cli/node_command.h"

#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/import_command.h"
#include "rpc/cli/json.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;

struct NodeFlags {
  std::string name;
  ResourceFlags capacity;
  TraitFlags traits;
  std::vector<std::string> selected;  // by label
  ReadFlags reads;
  Confirmation confirmation;
};

absl::Status Register(const NodeFlags& flags, const CommandContext& context) {
  v1::RegisterNodeRequest request;
  request.set_name(flags.name);
  absl::Status valid = flags.capacity.FillIn(request.mutable_capacity());
  if (valid.ok() && flags.traits.any()) {
    valid = flags.traits.FillIn(request.capacity(), request.mutable_traits());
  }
  if (!valid.ok()) return valid;
  return AskAndPrint(context, request, [&](const v1::RegisterNodeResponse& answer) {
    return fmt::format("node {} registered with ID {}\n", flags.name, answer.node_id());
  });
}

absl::StatusOr<v1::Node> FindNode(PlacementClient& client, const std::string& name) {
  v1::ListNodesRequest request;
  request.set_page_size(kPageSize);
  const absl::StatusOr<v1::ListNodesResponse> all = AskForAll(client, request);
  if (!all.ok()) return all.status();
  for (const v1::Node& node : all->nodes()) {
    if (node.name() == name) return node;
  }
  return absl::NotFoundError(absl::StrCat("node \"", name, "\" not found"));
}

absl::Status Update(const NodeFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::Node> node = FindNode(**client, flags.name);
  if (!node.ok()) return node.status();
  v1::UpdateNodeRequest request;
  request.set_name(flags.name);
  ResourceFlags capacity = flags.capacity;
  capacity.Complete(node->capacity());
  absl::Status valid = capacity.FillIn(request.mutable_capacity());
  if (valid.ok() && flags.traits.any()) {
    valid = flags.traits.FillIn(request.capacity(), request.mutable_traits());
  }
  if (!valid.ok()) return valid;
  return AskAndPrint(context, request, [&](const v1::UpdateNodeResponse&) {
    return fmt::format("node {} updated\n", flags.name);
  });
}

absl::Status SetCordoned(const NodeFlags& flags, const CommandContext& context, bool cordoned) {
  v1::UpdateNodeRequest request;
  request.set_name(flags.name);
  request.set_cordoned(cordoned);
  return AskAndPrint(context, request, [&](const v1::UpdateNodeResponse&) {
    return fmt::format("node {} {}\n", flags.name, cordoned ? "cordoned" : "uncordoned");
  });
}

absl::Status Cordon(const NodeFlags& flags, const CommandContext& context) {
  return SetCordoned(flags, context, true);
}

absl::Status Uncordon(const NodeFlags& flags, const CommandContext& context) {
  return SetCordoned(flags, context, false);
}

absl::Status ConfirmRemove(const NodeFlags& flags, const CommandContext& context) {
  if (!flags.confirmation.IsWanted()) return absl::OkStatus();
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::Node> node = FindNode(**client, flags.name);
  if (!node.ok()) return node.status();
  return flags.confirmation.Ask(fmt::format("node {} of cluster {} will be removed: {}, {} VMs",
                                            flags.name, context.cluster(),
                                            Describe(node->capacity()), node->vms()));
}

absl::Status Remove(const NodeFlags& flags, const CommandContext& context) {
  if (absl::Status wanted = ConfirmRemove(flags, context); !wanted.ok()) return wanted;
  v1::RemoveNodeRequest request;
  request.set_name(flags.name);
  return AskAndPrint(context, request, [&](const v1::RemoveNodeResponse&) {
    return fmt::format("node {} removed\n", flags.name);
  });
}

std::string DescribeTraits(const v1::NodeTraits& traits) {
  std::string text = DescribeLabels(traits.labels());
  for (const v1::Gpus& gpus : traits.gpus()) {
    text += fmt::format(" {} x {}", gpus.count(), gpus.model());
  }
  if (!traits.cells().empty()) text += fmt::format(" {} NUMA cells", traits.cells().size());
  if (!traits.taints().empty()) text += " tainted";
  if (traits.cordoned()) text += " cordoned";
  return text;
}

absl::Status List(const NodeFlags& flags, const CommandContext& context) {
  v1::ListNodesRequest request;
  request.set_page_size(kPageSize);
  request.set_consistency(flags.reads.consistency());
  const absl::Status valid =
      AddAll(flags.selected, ParseExpression, [&] { return request.add_labels(); });
  if (!valid.ok()) return valid;
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::ListNodesResponse> all = AskForAll(**client, request);
  if (!all.ok()) return all.status();
  if (context.json()) {
    std::cout << ToJson(*all) << "\n";
    return absl::OkStatus();
  }
  std::cout << fmt::format("{:>6}  {:<24} {:>6} {:>17} {:>21} {:>15}\n", "id", "name", "VMs",
                           "vCPU used", "memory GiB used", "disk GiB used");
  for (const v1::Node& node : all->nodes()) {
    const std::string traits = DescribeTraits(node.traits());
    std::cout << fmt::format(
                     "{:>6}  {:<24} {:>6} {:>8.1f}/{:<8.1f} {:>10.1f}/{:<10.1f} {:>7}/{:<7}",
                     node.node_id(), node.name(), node.vms(), node.used().vcpu_milli() / 1000.0,
                     node.capacity().vcpu_milli() / 1000.0, node.used().memory_mib() / 1024.0,
                     node.capacity().memory_mib() / 1024.0, node.used().disk_gib(),
                     node.capacity().disk_gib())
              << (traits.empty() ? "" : " ") << traits << "\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddNodeCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<NodeFlags>();
  CLI::App* const node =
      app.add_subcommand("node", "Manage nodes, the hosts that VMs are placed on");
  node->footer("Example:\n  blixardctl node list");
  node->require_subcommand(1);
  const auto add = [&](const char* verb, const char* what, auto step) {
    CLI::App* const command = node->add_subcommand(verb, what);
    AddName(*command, flags->name);
    RunStep(*command, flags, context, step);
    return command;
  };

  CLI::App* const create =
      add("register", "Register a node so that VMs can be placed on it", Register);
  flags->capacity.AddTo(*create);
  flags->traits.AddTo(*create);
  create->footer(
      "Examples:\n"
      "  blixardctl node register rack1-a --vcpu 48 --memory-gib 768 --disk-gib 1.5T\n"
      "  blixardctl node register gpu-1 --vcpu 96 --memory-gib 768 --label zone=north \\\n"
      "    --numa-cells 2 --gpu A100:8");
  CLI::App* const update = add("update", "Change the capacity or attributes of a node", Update);
  flags->capacity.AddTo(*update, ResourceFlags::Asked::kIfWanted);
  flags->traits.AddTo(*update);
  update->footer(
      "Omitted sizes are unchanged. VMs stay on the node even if they exceed its new capacity.\n\n"
      "Setting any of --label, --taint, --gpu, --resource, --numa-cells, --overcommit-* or "
      "--cordoned replaces ALL of these attributes. Repeat the ones you want to keep.\n\n"
      "Example:\n"
      "  blixardctl node update rack1-a --memory-gib 1536 --label zone=north --label rack=1");
  add("cordon", "Mark a node as unschedulable; its VMs stay", Cordon)
      ->footer("Example:\n  blixardctl node cordon rack1-a");
  add("uncordon", "Mark a node as schedulable", Uncordon)
      ->footer("Example:\n  blixardctl node uncordon rack1-a");
  CLI::App* const remove = add("remove", "Remove a node that hosts no VMs", Remove);
  remove->footer("Example:\n  blixardctl node remove rack1-a --yes");
  flags->confirmation.AddTo(*remove);

  CLI::App* const list = node->add_subcommand("list", "List nodes with their usage and capacity");
  list->footer("Example:\n  blixardctl node list --label zone=north");
  list->add_option("--label", flags->selected,
                   absl::StrCat("Label selector: ", kExpressionHelp, ". Repeatable"))
      ->allow_extra_args(false);
  flags->reads.AddTo(*list);
  RunStep(*list, flags, context, List);
  AddNodeImport(*node, context);
}

}  // namespace blixard::rpc
