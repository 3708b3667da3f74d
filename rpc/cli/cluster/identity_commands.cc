// blixardctl cluster owner and node rebind.
#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/preconditions.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/operation_text.h"

namespace blixard::rpc {
namespace {

struct IdentityFlags {
  std::vector<std::string> inherited;
  std::vector<std::string> disinherited;
  std::string node;
  std::string host;
  Confirmation confirmation;
  RunFlags run;

  absl::Status Confirm(const std::string& consequence) const {
    return run.dry_run || !confirmation.IsWanted() ? absl::OkStatus()
                                                   : confirmation.Ask(consequence);
  }
};

void PrintOwnerIds(const v1::GetSettingsResponse& response) {
  PrintLine(response.has_owner_id() ? "owner ID " + response.owner_id()
                                    : "no owner ID yet; it needs a node with an agent");
  for (const std::string& id : response.inherited_owner_ids()) PrintLine("inherited " + id);
}

absl::Status ShowOrInheritOwner(const IdentityFlags& flags, const CommandContext& context) {
  const bool removes = flags.inherited.empty();
  const std::vector<std::string>& ids = removes ? flags.disinherited : flags.inherited;
  if (ids.empty())
    return PrintResponse(context, OperationCalls{context}.Ask(v1::GetSettingsRequest()),
                         PrintOwnerIds);
  const std::string named = absl::StrJoin(ids, ", ");
  absl::Status wanted = flags.Confirm(
      fmt::format("Cluster {} will {} start, stop and delete the domains and disks of owner ID {}.",
                  context.cluster(), removes ? "no longer" : "from now on", named));
  if (!wanted.ok()) return wanted;
  v1::InheritOwnersRequest request;
  request.mutable_owner_ids()->Assign(ids.begin(), ids.end());
  request.set_remove(removes);
  return RunWrite(context, flags.run, request,
                  fmt::format("owner ID {} {}", named, removes ? "disinherited" : "inherited"));
}

absl::Status RebindToHost(const IdentityFlags& flags, const CommandContext& context) {
  const auto found = FindNode(context, flags.node, v1::CONSISTENCY_LINEARIZABLE);
  if (!found.ok()) return found.status();
  const v1::Node& node = found->node();
  const std::string& host = flags.host.empty() ? node.status().refused_host_id() : flags.host;
  if (host.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("no other host has tried to join as node \"{}\" within a minute; start its "
                    "agent first, or add --host",
                    flags.node));
  }
  absl::Status wanted = flags.Confirm(
      fmt::format("Host {} will take over node {} ({}) of cluster {} and its {} VMs. If the former "
                  "host still runs them, they may run twice and corrupt their disks.",
                  host, flags.node, DescribeState(node), context.cluster(), node.vms()));
  if (!wanted.ok()) return wanted;
  v1::RebindNodeRequest request;
  request.set_name(flags.node);
  request.set_host_id(host);
  context.Expect(PreconditionOf(node));
  return RunWrite(context, flags.run, request,
                  fmt::format("node {} bound to host {}", flags.node, host));
}

}  // namespace

void AddClusterOwner(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<IdentityFlags>();
  CLI::App& command =
      *cluster.add_subcommand("owner", "Show or inherit the ID that marks domains and disks");
  CLI::Option* const inherit =
      command
          .add_option("--inherit", flags->inherited,
                      "Also use what these owner IDs have marked, as ID,...; up to 16")
          ->delimiter(',');
  command.add_option("--disinherit", flags->disinherited, "Undo --inherit for these owner IDs")
      ->delimiter(',')
      ->excludes(inherit);
  flags->confirmation.AddTo(command);
  flags->run.AddDryRun(command);
  command.footer(
      "If a backup has no owner ID, the restored cluster gets a new one. "
      "Inherit the ID of the cluster that it replaces, which the messages of its VMs name. That "
      "cluster must never run again.\n\nExamples:\n"
      "  blixardctl cluster owner\n"
      "  blixardctl cluster owner --inherit 5f0c2a9be1d47386");
  RunStep(command, flags, context, ShowOrInheritOwner);
}

void AddNodeRebind(CLI::App& node, CommandContext& context) {
  const auto flags = std::make_shared<IdentityFlags>();
  CLI::App& command = *node.add_subcommand("rebind", "Bind a node to another host");
  AddName(command, flags->node);
  command.add_option("--host", flags->host,
                     "ID of the new host. Default: the refused host that node get shows");
  flags->confirmation.AddTo(command);
  flags->run.AddDryRun(command);
  command.footer(
      "For a host that was reinstalled, replaced or given a new machine ID. A running VM whose "
      "guest is not on the new host is blocked until vm unblock. A fenced or empty node needs no "
      "rebinding.\n\nExample:\n  blixardctl node rebind rack1-a");
  AddIdFlag(command, context);
  AddVersionFlag(command, context);
  RunStep(command, flags, context, RebindToHost);
}

}  // namespace blixard::rpc
