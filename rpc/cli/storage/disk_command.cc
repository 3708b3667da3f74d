// blixardctl disk: the disks of VMs, also of deleted ones.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_table.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct DiskFlags {
  uint64_t id = 0;
  std::string tenant;
  std::optional<v1::Disks::State> state;
  ReadFlags reads;
  RunFlags run;
  Confirmation confirmation;
};

Choices<v1::Disks::State> DiskStates() {
  return {{"in-use", v1::Disks::IN_USE},
          {"deleting", v1::Disks::DELETING},
          {"kept", v1::Disks::KEPT},
          {"released", v1::Disks::RELEASED}};
}

std::string NameDiskState(v1::Disks::State state) {
  for (const auto& [name, value] : DiskStates()) {
    if (value == state) return name;
  }
  return "unknown";
}

std::string DescribeStorage(const v1::Disks& disks) {
  if (disks.local()) return "local to " + disks.node();
  if (!disks.pool().empty()) return "pool " + disks.pool();
  return disks.node().empty() ? "unknown" : "reached from " + disks.node();
}

TextTable TabulateDisks(const v1::ListDisksResponse& all) {
  TextTable table({">id", "VM", "state", ">requested GiB", ">reported GiB", "storage", "location"});
  for (const v1::Disks& disks : all.disks()) {
    table.Add({absl::StrCat(disks.vm_id()), VmName(disks.tenant(), disks.vm()),
               NameDiskState(disks.state()), absl::StrCat(disks.requested_gib()),
               disks.has_reported_gib() ? absl::StrCat(disks.reported_gib()) : "-",
               DescribeStorage(disks), disks.location()});
  }
  return table;
}

absl::StatusOr<v1::ListDisksResponse> FindDisks(const DiskFlags& flags,
                                                const CommandContext& context) {
  v1::ListDisksRequest request;
  request.set_consistency(flags.reads.consistency());
  request.set_vm_id(flags.id);
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  if (flags.state) request.add_states(*flags.state);
  return OperationCalls{context}.List(request);
}

absl::Status ListDisks(const DiskFlags& flags, const CommandContext& context) {
  return PrintListing(context, FindDisks(flags, context), TabulateDisks);
}

// An ID is never reused, so the disks that the prompt shows are those that the request changes.
template <class Request>
absl::Status EndKeptDisks(const DiskFlags& flags, const CommandContext& context, const char* fate) {
  const auto found = FindDisks(flags, context);
  if (!found.ok()) return found.status();
  if (found->disks().empty())
    return absl::NotFoundError(absl::StrCat("disks of VM ID ", flags.id, " not found"));
  const v1::Disks& disks = found->disks(0);
  const std::string subject =
      absl::StrCat("disks of VM ", VmName(disks.tenant(), disks.vm()), " (ID ", flags.id, ")");
  if (!flags.run.dry_run && flags.confirmation.IsWanted()) {
    absl::Status wanted = flags.confirmation.Ask(
        absl::StrCat("The ", subject, " of cluster ", context.cluster(), " will be ", fate));
    if (!wanted.ok()) return wanted;
  }
  Request request;
  request.set_dry_run(flags.run.dry_run);
  request.set_tenant(disks.tenant().empty() ? "default" : disks.tenant());
  request.set_vm_id(flags.id);
  absl::StatusOr<v1::OperationResponse> response = OperationCalls{context}.Ask(request);
  if (!response.ok()) return response.status();
  absl::Status result =
      FollowOperation(context, flags.run, RunFlags::Until::kStalled, *response, request.tenant());
  result.Update(PrintResponse(context, response, [&](const v1::OperationResponse& last) {
    PrintResult(flags.run, last.has_operation() ? "" : absl::StrCat(subject, " ", fate), last);
  }));
  return result;
}

absl::Status ReleaseDisks(const DiskFlags& flags, const CommandContext& context) {
  return EndKeptDisks<v1::ReleaseDisksRequest>(flags, context, "destroyed");
}

absl::Status ForgetDisks(const DiskFlags& flags, const CommandContext& context) {
  return EndKeptDisks<v1::ForgetDisksRequest>(flags, context, "forgotten");
}

}  // namespace

void AddDiskCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<DiskFlags>();
  CLI::App& disk = *app.add_subcommand("disk", "List disks, and release or forget kept ones");
  disk.footer("Example:\n  blixardctl disk list");
  disk.require_subcommand(1);
  const auto add = [&](const char* verb, const char* what, const char* footer,
                       auto step) -> CLI::App& {
    CLI::App& command = *disk.add_subcommand(verb, what);
    command
        .add_option("--tenant", flags->tenant,
                    "Only the disks of this tenant. Default: the context's tenant, or all")
        ->check(CheckName);
    command.footer(footer);
    RunStep(command, flags, context, step);
    return command;
  };
  CLI::App& list = add("list", "List the disks of VMs with a template, also of deleted VMs",
                       "Quotas and pools count the larger of the two sizes.\n\n"
                       "Example:\n  blixardctl disk list --state kept",
                       ListDisks);
  AddChoice(
      list, "--state", DiskStates(), [flags](v1::Disks::State state) { flags->state = state; },
      "Only the disks in this state");
  flags->reads.AddTo(list);
  CLI::App& release = add("release", "Destroy the kept disks of a deleted VM",
                          "Runs the template's release program on a node that reaches them.\n\n"
                          "Example:\n  blixardctl disk release 17",
                          ReleaseDisks);
  flags->run.AddAll(release);
  release.remove_option(release.get_option("--auto-confirm"));  // it has no step for an owner
  CLI::App& forget =
      add("forget", "Stop listing and booking the kept disks of a deleted VM",
          "The disks stay on the storage, and can no longer be released. A tenant may "
          "do this only if the replicas have --tenant-disk-forget.\n\n"
          "Example:\n  blixardctl disk forget 17",
          ForgetDisks);
  flags->run.AddDryRun(forget);
  for (CLI::App* const command : {&release, &forget}) {
    command->add_option("id", flags->id, "ID of the deleted VM, as disk list shows it")
        ->required()
        ->check(CLI::PositiveNumber);
    flags->confirmation.AddTo(*command);
  }
}

}  // namespace blixard::rpc
