#include "rpc/cli/node_lifecycle.h"

#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node_show.h"
#include "rpc/cli/operation_runner.h"
#include "rpc/cli/operation_text.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {
namespace {

struct MaintenanceFlags {
  std::string name;
  std::optional<uint64_t> incarnation;
  Confirmation confirmation;
  RunFlags run;
};

absl::Status Drain(const MaintenanceFlags& flags, const CommandContext& context) {
  v1::DrainNodeRequest request;
  request.set_name(flags.name);
  return RunWrite(context, flags.run, request, fmt::format("node {} cordoned", flags.name),
                  RunFlags::Until::kStalled);
}

absl::Status Fence(const MaintenanceFlags& flags, const CommandContext& context) {
  const auto found = FindNode(context, flags.name, v1::CONSISTENCY_LINEARIZABLE);
  if (!found.ok()) return found.status();
  const v1::Node& node = found->node();
  if (!flags.run.dry_run && flags.confirmation.IsWanted()) {
    absl::Status wanted = flags.confirmation.Ask(
        fmt::format("The {} VMs of node {} ({}) of cluster {} will restart elsewhere. Unless the "
                    "node is powered off, they will run twice and may corrupt their disks.",
                    node.vms(), node.name(), DescribeState(node), context.cluster()));
    if (!wanted.ok()) return wanted;
  }
  v1::FenceNodeRequest request;
  request.set_name(flags.name);
  request.set_incarnation(flags.incarnation.value_or(node.status().incarnation()));
  const char* const next = request.incarnation() == 0 && !flags.run.dry_run
                               ? "; blixardctl operation steps lists the VMs to start"
                               : "";
  return RunWrite(context, flags.run, request, fmt::format("node {} fenced{}", flags.name, next),
                  RunFlags::Until::kHandedOver);
}

absl::Status Unfence(const MaintenanceFlags& flags, const CommandContext& context) {
  v1::UnfenceNodeRequest request;
  request.set_name(flags.name);
  return RunWrite(context, flags.run, request, fmt::format("node {} unfenced", flags.name));
}

}  // namespace

void AddNodeLifecycle(CLI::App& node, CommandContext& context) {
  const auto flags = std::make_shared<MaintenanceFlags>();
  const auto add = [&](const char* verb, const char* what, const char* note,
                       auto step) -> CLI::App& {
    CLI::App& command = *node.add_subcommand(verb, what);
    AddName(command, flags->name);
    command.footer(fmt::format("{}\n\nExample:\n  blixardctl node {} rack1-a", note, verb));
    RunStep(command, flags, context, step);
    return command;
  };
  flags->run.AddAll(
      add("drain", "Cordon a node and migrate its VMs away",
          "Waits, and exits with code 0 once the node is empty. If the drain is blocked or a step "
          "awaits confirmation, names the VM and exits with code 1 while the drain stays active.",
          Drain));
  CLI::App& fence = add("fence", "Declare a node powered off and restart its VMs elsewhere",
                        "Power the node off first: this command does not. Exits with code 1 if a "
                        "VM cannot be recovered yet; the fence still holds.",
                        Fence);
  fence.add_option("--incarnation", flags->incarnation,
                   "Fail if the node's agent has rejoined since node get showed this incarnation. "
                   "Default: the current one");
  flags->confirmation.AddTo(fence);
  flags->run.AddAll(fence);
  flags->run.AddDryRun(
      add("unfence", "Return a fenced node without an agent to service",
          "First remove the guests that were restarted elsewhere. An agent lifts its own fence.",
          Unfence));
}

}  // namespace blixard::rpc
