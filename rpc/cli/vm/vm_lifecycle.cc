// blixardctl vm start, stop, restart, migrate, confirm, abort, unblock and pending.
#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_table.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/client/preconditions.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct LifecycleFlags {
  VmFlags vm;
  RunFlags run;
  bool already_done = false;
  bool disks_moved = false;
  bool force = false;
  uint64_t generation = 0;
  std::string message;

  template <class Request>
  Request Named() const {
    Request request;
    request.set_tenant(vm.tenant);
    request.set_name(vm.name);
    return request;
  }
  std::string Say(const std::string& what) const {
    return absl::StrCat("VM ", VmName(vm.tenant, vm.name), " ", what);
  }
};

// Prints the state that the write has led to, or `done` if that cannot be read.
template <class Request>
absl::Status ChangeState(const LifecycleFlags& flags, const CommandContext& context,
                         Request request, std::string done) {
  request.set_dry_run(flags.run.dry_run);
  auto response = OperationCalls{context}.Ask(request);
  if (response.ok() && !flags.run.dry_run && !context.json()) {
    if (const auto now = FindVm(flags.vm, context); now.ok()) {
      const std::string& node = now->vm().node_name();
      done = absl::StrCat(node.empty() ? "" : "on " + node + " ", "is ", DescribeState(now->vm()));
    }
  }
  return FinishWrite(context, flags.run, RunFlags::Until::kStarted, flags.Say(done),
                     std::move(response));
}

template <class Request>
absl::Status ChangeAndAwait(const LifecycleFlags& flags, const CommandContext& context,
                            const Request& request, v1::VmState state) {
  absl::Status status = RunWrite(context, flags.run, request, "");
  if (!status.ok()) return status;
  return AwaitVms(context, flags.vm.submit.await,
                  {.tenant = flags.vm.tenant, .names = {flags.vm.name}, .state = state});
}

template <v1::VmState kDesired>
absl::Status SetState(const LifecycleFlags& flags, const CommandContext& context) {
  auto request = flags.Named<v1::SetVmStateRequest>();
  request.set_desired(kDesired);
  if (flags.vm.submit.await.is_wanted) return ChangeAndAwait(flags, context, request, kDesired);
  return ChangeState(flags, context, request,
                     kDesired == v1::VM_STATE_RUNNING ? "will start" : "will stop");
}

absl::Status Restart(const LifecycleFlags& flags, const CommandContext& context) {
  const auto request = flags.Named<v1::RestartVmRequest>();
  return flags.vm.submit.await.is_wanted
             ? ChangeAndAwait(flags, context, request, v1::VM_STATE_RUNNING)
             : ChangeState(flags, context, request, "will restart");
}

absl::Status Unblock(const LifecycleFlags& flags, const CommandContext& context) {
  if (flags.vm.confirmation.IsWanted() && !flags.run.dry_run) {
    const auto found = FindVm(flags.vm, context);
    if (!found.ok()) return found.status();
    context.Expect(PreconditionOf(found->vm()));
    const std::string enforced = found->vm().status().unconfirmed()
                                     ? "will be started or stopped as its record says, and "
                                     : "";
    absl::Status wanted = flags.vm.confirmation.Ask(flags.Say(
        enforced +
        "may then start without the disk changes, firmware variables and TPM state on its host"));
    if (!wanted.ok()) return wanted;
  }
  return RunWrite(context, flags.run, flags.Named<v1::UnblockVmRequest>(), flags.Say("unblocked"));
}

template <bool kFailed>
absl::Status Confirm(const LifecycleFlags& flags, const CommandContext& context) {
  auto request = flags.Named<v1::ConfirmStepRequest>();
  request.set_failed(kFailed);
  request.set_generation(flags.generation);
  request.set_message(flags.message);
  request.set_force(flags.force);
  return ChangeState(flags, context, request, kFailed ? "step aborted" : "step confirmed");
}

absl::Status Migrate(const LifecycleFlags& flags, const CommandContext& context) {
  auto request = flags.Named<v1::MigrateVmRequest>();
  request.set_target(flags.vm.node);
  request.set_already_done(flags.already_done);
  request.set_disks_moved(flags.disks_moved);
  if (flags.already_done && !flags.run.dry_run) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  return RunWrite(context, flags.run, request,
                  flags.already_done ? flags.Say("recorded on " + flags.vm.node) : "",
                  RunFlags::Until::kHandedOver);
}

TextTable TabulatePending(const v1::ListPendingVmsResponse& all) {
  TextTable table({">operation", "name", ">priority", ">vCPU", ">memory GiB", "reason"});
  for (const v1::Vm& vm : all.vms()) {
    table.Add({absl::StrCat(vm.status().operation()), VmName(vm.tenant(), vm.name()),
               absl::StrCat(vm.status().options().priority()),
               FormatMilli(vm.resources().vcpu_milli()), FormatGib(vm.resources().memory_mib()),
               vm.status().message()});
  }
  return table;
}

absl::Status ListPending(const LifecycleFlags& flags, const CommandContext& context) {
  v1::ListPendingVmsRequest request;
  request.set_consistency(flags.vm.reads.consistency());
  if (!flags.vm.tenant.empty()) request.set_tenant(flags.vm.tenant);
  return PrintListing(context, OperationCalls{context}.List(request), TabulatePending);
}

void AddReportFlags(CLI::App& command, LifecycleFlags& flags) {
  command.add_option("--generation", flags.generation,
                     "Fail unless the step has this generation, from blixardctl operation steps. "
                     "Default: the current step");
  command.add_option("--message", flags.message, "Note to show with the VM, up to 256 bytes");
  command.add_flag("--force", flags.force,
                   "Report in place of a node's agent. A wrong report can make the VM run twice");
}

void AddMigrate(CLI::App& vm, const std::shared_ptr<LifecycleFlags>& flags,
                CommandContext& context) {
  CLI::App& migrate =
      *vm.add_subcommand("migrate", "Move a VM and its affinity group to another node");

  flags->vm.AddTenant(migrate);
  CLI::Option* const to =
      migrate.add_option("--to", flags->vm.node, "Target node. Default: the scheduler chooses");
  migrate
      .add_flag("--already-done", flags->already_done,
                "Record a migration made elsewhere, regardless of capacity and group rules")
      ->needs(to);
  migrate
      .add_flag("--disks-moved", flags->disks_moved,
                "Let a VM with local disks move, because they are on the target now")
      ->needs(to);
  flags->run.AddAll(migrate);
  migrate.footer(
      "Holds capacity on both nodes until the migration ends. With agents, waits for that. "
      "Without, returns at once: move the guest, then run vm confirm or vm abort. Exits with code "
      "1 if no node fits, or the migration fails or is blocked.\n\n"
      "Example:\n  blixardctl vm migrate web-1 --to rack1-b");
  RunForEach(migrate, flags, context, Migrate, flags->vm.AsTargets());
}

}  // namespace

void AddVmLifecycle(CLI::App& vm, CommandContext& context) {
  const auto flags = std::make_shared<LifecycleFlags>();
  const auto add = [&](const char* verb, const char* what, const char* note,
                       auto step) -> CLI::App& {
    CLI::App& command = *vm.add_subcommand(verb, what);

    flags->vm.AddTenant(command);
    flags->run.AddDryRun(command);
    command.footer(fmt::format("{}Example:\n  blixardctl vm {} web-1", note, verb));
    RunForEach(command, flags, context, step, flags->vm.AsTargets());
    return command;
  };
  constexpr char kByOwner[] =
      "Sets the desired state and returns. On a node without an agent, carry out the step and then "
      "run vm confirm.\n\n";
  AwaitFlags& await = flags->vm.submit.await;
  await.AddTo(add("start", "Start a stopped or failed VM, or resume a paused one", kByOwner,
                  SetState<v1::VM_STATE_RUNNING>),
              "the guest runs");
  await.AddTo(
      add("stop", "Stop a VM and keep its resources", kByOwner, SetState<v1::VM_STATE_STOPPED>),
      "the guest has stopped");
  await.AddTo(
      add("restart", "Stop a VM and start it again, e.g. to apply a new size", kByOwner, Restart),
      "the guest runs again");
  AddMigrate(vm, flags, context);
  AddReportFlags(add("confirm", "Report that a VM's start, stop or migration has succeeded",
                     "For nodes without an agent.\n\n", Confirm<false>),
                 *flags);
  AddReportFlags(add("abort", "Abort a VM's migration, or report that its start or stop has failed",
                     "On nodes without an agent, first make sure that the guest does not run at "
                     "the target.\n\n",
                     Confirm<true>),
                 *flags);
  flags->vm.confirmation.AddTo(
      add("unblock", "Let a VM start and move without the state that only its host has",
          "This can lose data, or make the VM run twice; vm get says what is at stake. After "
          "a restore, it also accepts the record of an unconfirmed VM as it is.\n\n",
          Unblock));

  CLI::App& pending =
      *vm.add_subcommand("pending", "List the VMs in the pending queue, and why they wait");
  pending.add_option("--tenant", flags->vm.tenant, "List only the VMs of this tenant");
  flags->vm.reads.AddTo(pending);
  pending.footer("Example:\n  blixardctl vm pending --tenant blue");
  RunStep(pending, flags, context, ListPending);
}

}  // namespace blixard::rpc
