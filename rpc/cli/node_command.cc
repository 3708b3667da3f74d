// blixardctl node and its subcommands.
#include <fmt/format.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/node/node_lifecycle.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/client/preconditions.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct NodeFlags {
  std::string name;
  ResourceFlags capacity;
  TraitFlags traits;
  HostFlags host;
  Confirmation confirmation;
};

absl::Status Register(const NodeFlags& flags, const CommandContext& context) {
  v1::RegisterNodeRequest request;
  request.set_name(flags.name);
  absl::Status valid = flags.capacity.FillIn(request.mutable_capacity());
  if (valid.ok() && flags.traits.any()) {
    valid = flags.traits.FillIn(request.capacity(), request.mutable_traits());
  }
  if (valid.ok() && flags.host.any()) valid = flags.host.FillIn(request.mutable_traits());
  if (!valid.ok()) return valid;
  if (request.has_traits()) DropOwnerLabel(*request.mutable_traits()->mutable_labels());
  return AskAndPrint(context, request, [&](const v1::RegisterNodeResponse& answer) {
    return fmt::format("node {} registered with ID {}\n", flags.name, answer.node_id());
  });
}

absl::Status SetCordoned(const NodeFlags& flags, const CommandContext& context, bool cordoned) {
  v1::UpdateNodeRequest request;
  request.set_name(flags.name);
  request.set_cordoned(cordoned);
  const uint64_t drain = cordoned ? 0 : FindRunningDrain(flags.name, context);
  return AskAndPrint(context, request, [&](const v1::UpdateNodeResponse&) {
    return fmt::format("node {} {}\n{}", flags.name, cordoned ? "cordoned" : "uncordoned",
                       drain == 0 ? "" : DescribeCancelledDrain(drain, context));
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
  const auto found = FindNode(context, flags.name);
  if (!found.ok()) return found.status();
  context.Expect(PreconditionOf(found->node()));
  return flags.confirmation.Ask(
      fmt::format("node {} of cluster {} will be removed: {}, {} VMs", flags.name,
                  context.cluster(), Describe(found->node().capacity()), found->node().vms()));
}

absl::Status RemoveNode(const NodeFlags& flags, const CommandContext& context) {
  if (absl::Status wanted = ConfirmRemove(flags, context); !wanted.ok()) return wanted;
  v1::RemoveNodeRequest request;
  request.set_name(flags.name);
  return AskAndPrint(context, request, [&](const v1::RemoveNodeResponse&) {
    return fmt::format("node {} removed\n", flags.name);
  });
}

}  // namespace

void AddNodeCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<NodeFlags>();
  CLI::App* const node =
      app.add_subcommand("node", "Manage nodes, the hosts that VMs are placed on");
  node->footer("Example:\n  blixardctl node list");
  node->require_subcommand(1);
  const auto add = [&](const char* verb, const char* what, auto step,
                       Targets::Use use = Targets::Use::kWrite) {
    CLI::App* const command = node->add_subcommand(verb, what);

    RunForEach(*command, flags, context, step,
               {.kind = ObjectKind::kNode,
                .name = &flags->name,
                .confirmation = &flags->confirmation,
                .use = use});
    return command;
  };

  CLI::App* const create = add("register", "Register a node so that VMs can be placed on it",
                               Register, Targets::Use::kOne);
  flags->capacity.AddTo(*create);
  flags->traits.AddTo(*create);
  flags->host.AddTo(*create);
  create->footer(
      "Examples:\n"
      "  blixardctl node register rack1-a --vcpu 48 --memory-gib 768 --disk-gib 1.5T\n"
      "  blixardctl node register gpu-1 --vcpu 96 --memory-gib 768 --label zone=north \\\n"
      "    --numa-cells 2 --gpu A100:8");
  AddNodeSet(*node, context);
  add("cordon", "Mark a node as unschedulable; its VMs stay", Cordon)
      ->footer("Example:\n  blixardctl node cordon rack1-a");
  add("uncordon", "Mark a node as schedulable", Uncordon)
      ->footer(
          "This cancels the node's drain, aborts its migrations and starts the VMs that it has "
          "stopped.\n\nExample:\n  blixardctl node "
          "uncordon rack1-a");
  CLI::App* const remove = add("remove", "Remove a node that hosts no VMs", RemoveNode);
  remove->footer("Example:\n  blixardctl node remove rack1-a --yes");
  flags->confirmation.AddTo(*remove);

  AddNodeGet(*node, context);
  AddNodeList(*node, context);
  AddNodeImport(*node, context);
}

}  // namespace blixard::rpc
