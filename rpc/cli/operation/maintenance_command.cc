// blixardctl maintenance: rolling maintenance of many nodes.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node/node_lifecycle.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_output.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {
namespace {

struct RolloutFlags {
  std::vector<std::string> selectors;
  bool all_nodes = false;
  uint32_t parallel = 1;
  std::string domain;
  bool run_command = false;
  bool skip_finished = false;
  v1::EvictionStrategy fallback = v1::EVICTION_STRATEGY_MIGRATE;
  std::string node;
  bool failed = false;
  std::string message;
  RunFlags run;
};

absl::Status WarnOfUnlabelledReplicas(const CommandContext& context) {
  const auto hosts = ListReplicaHosts(context);
  if (hosts.ok() && hosts->nodes().empty()) {
    PrintWarning(
        "no node has the label blixard/replica=ID; set it on any host of a replica to protect the "
        "quorum");
  }
  return hosts.status();
}

absl::Status StartRollout(const RolloutFlags& flags, const CommandContext& context) {
  if (flags.selectors.empty() && !flags.all_nodes)
    return absl::InvalidArgumentError("--nodes or --all-nodes is required");
  v1::StartMaintenanceRequest request;
  if (absl::Status valid =
          AddExpressions(flags.selectors, request.mutable_selector()->mutable_expressions());
      !valid.ok())
    return OfFlag("--nodes", valid);
  if (absl::Status listed = WarnOfUnlabelledReplicas(context); !listed.ok()) return listed;

  request.set_parallel(flags.parallel);
  request.set_domain_label(flags.domain);
  request.set_run_command(flags.run_command);
  request.set_skip_finished(flags.skip_finished);
  request.set_fallback(flags.fallback);
  return RunWrite(context, flags.run, request, "", RunFlags::Until::kHandedOver);
}

// Returns a response without an operation if none is in progress.
absl::StatusOr<v1::OperationResponse> FindRollout(const CommandContext& context,
                                                  bool include_finished) {
  v1::ListOperationsRequest request;
  request.set_kind(v1::Operation::MAINTAIN);
  request.set_include_finished(include_finished);
  const auto all = OperationCalls{context}.List(request);
  if (!all.ok()) return all.status();
  v1::OperationResponse response;
  if (all->operations().empty()) return response;
  v1::GetOperationRequest get;  // a listing omits the finished nodes
  get.set_id(all->operations().rbegin()->id());
  const auto latest = OperationCalls{context}.Ask(get);
  if (!latest.ok()) return latest.status();
  *response.mutable_operation() = latest->operation();
  return response;
}

absl::Status ShowRollout(const RolloutFlags& /*flags*/, const CommandContext& context) {
  auto found = FindRollout(context, /*include_finished=*/true);
  const char* const none =
      found.ok() && found->has_operation() ? "" : "no rolling maintenance is in progress";
  return FinishWrite(context, {.no_wait = true}, RunFlags::Until::kHandedOver, none,
                     std::move(found));
}

absl::Status ConfirmNode(const RolloutFlags& flags, const CommandContext& context) {
  v1::ConfirmMaintenanceRequest request;
  request.set_node(flags.node);
  request.set_failed(flags.failed);
  request.set_message(flags.message);
  request.set_dry_run(flags.run.dry_run);
  auto response = OperationCalls{context}.Ask(request);
  const bool goes_on = response.ok() && !flags.failed && !flags.run.dry_run &&
                       !response->operation().maintenance().paused();
  return FinishWrite(context, flags.run,
                     goes_on ? RunFlags::Until::kHandedOver : RunFlags::Until::kStarted, "",
                     std::move(response));
}

template <bool kResume>
absl::Status PauseRollout(const RolloutFlags& flags, const CommandContext& context) {
  v1::PauseMaintenanceRequest request;
  request.set_resume(kResume);
  return RunWrite(
      context, flags.run, request, "",
      kResume && !flags.run.dry_run ? RunFlags::Until::kHandedOver : RunFlags::Until::kStarted);
}

absl::Status CancelRollout(const RolloutFlags& flags, const CommandContext& context) {
  const auto found = FindRollout(context, /*include_finished=*/false);
  if (!found.ok()) return found.status();
  if (!found->has_operation())
    return absl::FailedPreconditionError("no rolling maintenance is in progress");
  v1::CancelOperationRequest request;
  request.set_id(found->operation().id());
  return RunWrite(context, flags.run, request, "");
}

void AddStartFlags(CLI::App& start, RolloutFlags& flags) {
  CLI::Option* const nodes =
      AddList(start, "--nodes", flags.selectors,
              absl::StrCat("Label selector of the nodes: ", kExpressionHelp, ". Repeatable"));
  start.add_flag("--all-nodes", flags.all_nodes, "Maintain every node")->excludes(nodes);
  start.add_option("--parallel", flags.parallel, "Number of nodes at a time")
      ->capture_default_str()
      ->check(CLI::Range(1, 64));
  start.add_option("--domain", flags.domain,
                   "Node label of the failure domains, e.g. rack; each is finished before the "
                   "next. Default: none");
  start.add_flag("--run-command", flags.run_command,
                 "Run the replicas' --maintenance-command for each node. Default: wait for "
                 "blixardctl maintenance confirm");
  start.add_flag(
      "--skip-finished", flags.skip_finished,
      "Continue a failed or cancelled maintenance: leave out the nodes that it has finished");
  AddFallbackFlag(start, flags.fallback);
  flags.run.AddAll(start);
}

}  // namespace

void AddMaintenanceCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<RolloutFlags>();
  CLI::App& parent = *app.add_subcommand(
      "maintenance", "Take nodes through drain, maintenance and return, a few at a time");
  parent.require_subcommand(1)->footer(
      "Example:\n  blixardctl maintenance start --all-nodes --domain rack --dry-run");
  const auto add = [&](const char* verb, const char* what, const char* note, const char* arguments,
                       auto step) -> CLI::App& {
    CLI::App& command = *parent.add_subcommand(verb, what);
    command.footer(absl::StrCat(note, "\n\nExample:\n  blixardctl maintenance ", verb, arguments));
    RunStep(command, flags, context, step);
    return command;
  };
  AddStartFlags(add("start", "Start a rolling maintenance",
                    "First checks that each node can be emptied. Nodes with the label "
                    "blixard/replica=ID go one at a time, while the cluster is healthy. "
                    "Waits until a node or step awaits confirmation or all are done, and exits "
                    "with code 1 if the operation fails or is blocked.",
                    " --nodes zone=north --parallel 2 --domain rack --run-command", StartRollout),
                *flags);
  add("status", "Show the latest rolling maintenance and its nodes",
      "A node may be taken down once it awaits confirmation.", "", ShowRollout);
  CLI::App& confirm =
      add("confirm", "Report that a node's maintenance has ended",
          "The node is uncordoned once its agent is back. Then waits as start does.", " rack1-a",
          ConfirmNode);
  AddName(confirm, flags->node);
  confirm.add_option("--message", flags->message, "What went wrong")
      ->needs(confirm.add_flag("--failed", flags->failed,
                               "Stop the operation, and leave the node cordoned"));
  flags->run.AddAll(confirm);
  flags->run.AddDryRun(add("pause", "Start no further node",
                           "Drains and commands in progress go on, and finished nodes return.", "",
                           PauseRollout<false>));
  flags->run.AddAll(add("resume", "Continue a paused rolling maintenance",
                        "If it has paused itself, this accepts the stop or the broken host that "
                        "maintenance status names. Then waits as start does.",
                        "", PauseRollout<true>));
  flags->run.AddDryRun(add("cancel", "End a rolling maintenance",
                           "Waits for commands in progress. Nodes that were not handed over are "
                           "uncordoned; those that await confirmation stay cordoned.",
                           "", CancelRollout));
}

}  // namespace blixard::rpc
