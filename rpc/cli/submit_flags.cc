#include "rpc/cli/submit_flags.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/cli/operation_runner.h"
#include "rpc/cli/placement_words.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

void SubmitFlags::AddOptions(CLI::App& command) {
  command.add_option_function<int32_t>(
      "--priority", [this](int32_t value) { options.set_priority(value); },
      "Priority for queueing, preemption and recovery, up to the tenant's cap; higher goes first. "
      "A new VM has 0");
  command.add_flag_function(
      "--preemptible", [this](int64_t count) { options.set_preemptible(count > 0); },
      "Let VMs of higher priority evict this VM; --preemptible=false turns it off");
  command.add_flag_function(
      "--restart-without-fence",
      [this](int64_t count) { options.set_restart_without_fence(count > 0); },
      "Restart elsewhere as soon as the node is silent, at the risk of running twice; "
      "--restart-without-fence=false turns it off");
}

void SubmitFlags::AddForAdoption(CLI::App& command) {
  AddOptions(command);
  command.add_flag_callback(
      "--pinned", [this] { options.set_pinned(true); },
      "Never migrate the VM, preempt it or restart it elsewhere");
  command.add_flag("--stopped", stopped, "Allocate the VM's resources, but leave it stopped");
}

void SubmitFlags::AddForUnknownGuest(CLI::App& command) {
  CLI::Option* const id =
      command
          .add_option("--id", guest_id,
                      "VM ID of an unknown guest that node get lists. The VM keeps it, so that the "
                      "node's agent manages the guest again")
          ->check(CLI::PositiveNumber)
          ->excludes("--stopped");
  command
      .add_option_function<std::string>(
          "--template", [this](const std::string& name) { options.set_template_name(name); },
          "Name of the template from which the agent built that guest")
      ->needs(id);
}

void SubmitFlags::AddForPlacement(CLI::App& command) {
  AddForAdoption(command);
  command.add_option_function<std::string>(
      "--template", [this](const std::string& name) { options.set_template_name(name); },
      "Name of the template from which the node's agent builds the guest");
  CLI::Option* const waits = command.add_flag(
      "--wait", wait,
      "If no node fits, join the pending queue and exit with code 0; see blixardctl vm pending");
  command
      .add_option("--wait-seconds", wait_seconds,
                  "Leave the pending queue after this many seconds. Default: no limit")
      ->needs(waits);
  command.add_flag("--preempt", preempt,
                   "If no node fits, evict preemptible VMs of lower priority");
}

absl::Status SubmitVms(const CommandContext& context, const SubmitFlags& flags,
                       const v1::PlaceVmsRequest& batch, bool dry_run) {
  if (batch.vms_size() > 1 && batch.at_least() != static_cast<uint32_t>(batch.vms_size())) {
    return absl::InvalidArgumentError(
        "VMs with --wait, --priority, --template or another lifecycle flag are placed as a gang; "
        "add --all, or create them one at a time");
  }
  if (flags.guest_id != 0) {
    v1::AdoptGuestRequest adoption;
    adoption.set_tenant(batch.tenant());
    *adoption.mutable_vm() = batch.vms(0);
    adoption.set_vm_id(flags.guest_id);
    *adoption.mutable_options() = flags.options;
    return RunWrite(context, {.dry_run = dry_run}, adoption,
                    "VM " + VmName(batch.tenant(), batch.vms(0).name()) + " adopted");
  }
  v1::SubmitVmsRequest request;
  request.set_dry_run(dry_run);
  request.set_tenant(batch.tenant());
  *request.mutable_vms() = batch.vms();
  if (batch.has_like()) *request.mutable_like() = batch.like();
  *request.mutable_options() = flags.options;
  request.set_stopped(flags.stopped);
  request.set_wait(flags.wait);
  request.set_wait_seconds(flags.wait_seconds);
  request.set_preempt(flags.preempt);
  const auto response = OperationCalls{context}.Ask(request);
  if (!response.ok()) return response.status();
  const std::string vms = batch.vms_size() == 1
                              ? "VM " + VmName(batch.tenant(), batch.vms(0).name())
                              : absl::StrCat(batch.vms_size(), " VMs");
  return FinishWrite(context, {.dry_run = dry_run}, RunFlags::Until::kStarted,
                     vms + (response->steps().empty() ? " pending" : " placed"), response);
}

}  // namespace blixard::rpc
