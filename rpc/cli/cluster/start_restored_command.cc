// blixardctl cluster start-restored.
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/vm_name.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {
namespace {

struct StartRestoredFlags {
  Confirmation confirmation;
  RunFlags run;
};

bool AwaitsStart(const v1::Vm& vm) {
  return vm.status().unconfirmed() && vm.status().desired() == v1::VM_STATE_RUNNING &&
         vm.status().observed() != v1::VM_STATE_RUNNING;
}

absl::Status SendStart(const CommandContext& context, const v1::Vm& vm, const RunFlags& run) {
  v1::SetVmStateRequest request;
  request.set_tenant(vm.tenant());
  request.set_name(vm.name());
  request.set_desired(v1::VM_STATE_RUNNING);
  request.set_dry_run(run.dry_run);
  request.mutable_precondition()->set_id(vm.vm_id());
  return OperationCalls{context}.Ask(request).status();
}

// The cluster decides which of them are blocked.
absl::StatusOr<v1::ListVmsResponse> ListStartable(const CommandContext& context) {
  const auto cluster = OperationCalls{context}.Ask(v1::GetSettingsRequest());
  if (!cluster.ok()) return cluster.status();
  if (cluster->nodes_awaiting_report() > 0) {
    return absl::FailedPreconditionError(
        "not all nodes have reported or been fenced since the restore; see blixardctl cluster "
        "problems");
  }
  auto all = AskForAll(context, v1::ListVmsRequest());
  if (!all.ok()) return all;
  google::protobuf::RepeatedPtrField<v1::Vm> vms;
  vms.Swap(all->mutable_vms());
  for (const v1::Vm& vm : vms) {
    if (!AwaitsStart(vm)) continue;
    const absl::Status allowed = SendStart(context, vm, {.dry_run = true});
    if (allowed.ok()) {
      *all->add_vms() = vm;
    } else if (absl::IsFailedPrecondition(allowed)) {
      PrintWarning(
          absl::StrCat("skipping ", VmName(vm.tenant(), vm.name()), ": ", allowed.message()));
    } else {
      return allowed;
    }
  }
  return all;
}

void PrintStartable(const v1::ListVmsResponse& all) {
  if (all.vms().empty()) PrintLine("no unconfirmed VM can be started");
  for (const v1::Vm& vm : all.vms()) {
    const std::string& message = vm.status().message();  // the advice follows a semicolon
    PrintLine(
        absl::StrCat(VmName(vm.tenant(), vm.name()), ": ", message.substr(0, message.find(';'))));
  }
}

// Someone may have stopped or deleted the VM during the prompt.
absl::Status StartUnlessSettled(const CommandContext& context, const v1::Vm& vm) {
  v1::GetVmRequest request;
  request.set_tenant(vm.tenant());
  request.set_name(vm.name());
  const auto now = context.Ask(request);
  if (!now.ok() && !absl::IsNotFound(now.status())) return now.status();
  const std::string name = VmName(vm.tenant(), vm.name());
  if (!now.ok() || !AwaitsStart(now->vm())) {
    PrintWarning(absl::StrCat("skipping ", name, ": it has changed meanwhile"));
    return absl::OkStatus();
  }
  absl::Status started = SendStart(context, vm, {});
  if (started.ok() && !context.json()) PrintLine("VM " + name + " will start");
  return started;
}

absl::Status StartRestored(const StartRestoredFlags& flags, const CommandContext& context) {
  const absl::StatusOr<v1::ListVmsResponse> all = ListStartable(context);
  absl::Status status = PrintResponse(context, all, PrintStartable);
  if (!status.ok() || all->vms().empty() || flags.run.dry_run) return status;
  if (flags.confirmation.IsWanted()) {
    status = flags.confirmation.Ask(
        "These VMs will start, even if they were stopped or deleted after the backup.");
  } else if (!flags.confirmation.yes) {
    status =
        absl::InvalidArgumentError("nothing was started; without a terminal, confirm with --yes");
  }
  for (const v1::Vm& vm : all->vms()) {
    if (status.ok()) status = StartUnlessSettled(context, vm);
  }
  return status;
}

}  // namespace

void AddStartRestored(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<StartRestoredFlags>();
  CLI::App& command = *cluster.add_subcommand(
      "start-restored", "List and start the unconfirmed VMs that a backup records as running");
  flags->run.AddDryRun(command);
  flags->confirmation.AddTo(command);
  command.footer(
      "For hosts that have lost power before a restore or a forced quorum. First stop or delete "
      "the VMs "
      "that should stay down. Blocked VMs, and those that run elsewhere, are skipped. Exits with "
      "code 1 until all nodes have reported or been fenced. It is safe to repeat.\n\n"
      "Examples:\n  blixardctl cluster start-restored --dry-run\n"
      "  blixardctl cluster start-restored");
  RunStep(command, flags, context, StartRestored);
}

}  // namespace blixard::rpc
