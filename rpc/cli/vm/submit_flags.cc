#include "rpc/cli/vm/submit_flags.h"

#include <cstdint>
#include <fstream>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

constexpr size_t kUserDataLimit = 16 << 10;

// Reads no more than it takes to tell that the file is too large.
absl::StatusOr<std::string> ReadUserData(const std::string& path) {
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  std::istream& in = path == "-" ? std::cin : file;
  std::string data(kUserDataLimit + 1, '\0');
  in.read(data.data(), static_cast<std::streamsize>(data.size()));
  data.resize(static_cast<size_t>(in.gcount()));
  if (data.size() > kUserDataLimit)
    return absl::InvalidArgumentError("--user-data: the file is larger than 16 KiB");
  // The value is not shown, in case it is the secret itself.
  if (!in.eof())
    return absl::InvalidArgumentError(
        "--user-data: cannot read the file; give a path, or - for standard input");
  if (data.empty()) return absl::InvalidArgumentError("--user-data: the file is empty");
  return data;
}

// How often to send a request that is refused for a reason that passes, at two per second.
int64_t CountAttempts(const v1::OperationResponse& response) {
  return 1 + 2 * int64_t{response.retry_seconds()};
}

template <class Request>
absl::StatusOr<v1::OperationResponse> SendSubmission(const CommandContext& context,
                                                     const SubmitFlags& flags,
                                                     const v1::PlaceVmsRequest& batch,
                                                     Request request) {
  request.set_tenant(batch.tenant());
  *request.mutable_vms() = batch.vms();
  if (batch.has_like()) *request.mutable_like() = batch.like();
  *request.mutable_options() = flags.options;
  request.set_stopped(flags.stopped);
  request.set_wait(flags.wait);
  request.set_wait_seconds(flags.wait_seconds);
  request.set_preempt(flags.preempt);
  for (int attempt = 1;; ++attempt) {
    auto response = OperationCalls{context}.Ask(request);
    if (!response.ok() || attempt >= CountAttempts(*response)) return response;
    absl::SleepFor(absl::Milliseconds(500));
  }
}

absl::StatusOr<v1::OperationResponse> SubmitGang(const CommandContext& context,
                                                 const SubmitFlags& flags,
                                                 const v1::PlaceVmsRequest& batch, bool dry_run) {
  if (!flags.has_guest_options()) {
    v1::SubmitVmsRequest request;
    request.set_dry_run(dry_run);
    return SendSubmission(context, flags, batch, request);
  }
  v1::SubmitGuestsRequest request;
  request.set_dry_run(dry_run);
  *request.mutable_guest_options() = flags.guest;
  if (!flags.user_data_file.empty()) {
    const absl::StatusOr<std::string> data = ReadUserData(flags.user_data_file);
    if (!data.ok()) return data.status();
    request.set_user_data(*data);
  }
  return SendSubmission(context, flags, batch, request);
}

}  // namespace

void SubmitFlags::AddGuestOptions(CLI::App& command) {
  AddChoice<v1::GuestOptions::RestartPolicy>(
      command, "--restart-policy",
      {{"always", v1::GuestOptions::ALWAYS},
       {"on-failure", v1::GuestOptions::ON_FAILURE},
       {"never", v1::GuestOptions::NEVER}},
      [this](v1::GuestOptions::RestartPolicy policy) { guest.set_restart_policy(policy); },
      "When to start a guest again that has ended; on-failure lets it power itself off. A new VM "
      "has always");
  command.add_flag_function(
      "--keep-disks", [this](int64_t count) { guest.set_keep_disks(count > 0); },
      "Do not run the template's release program when the VM is deleted; --keep-disks=false turns "
      "it off");
}

void SubmitFlags::AddOptions(CLI::App& command) {
  command.add_option_function<int32_t>(
      "--priority", [this](int32_t value) { options.set_priority(value); },
      "Priority for queueing, preemption and recovery, up to the tenant's cap; higher goes first. "
      "A new VM has 0");
  command.add_flag_function(
      "--protected", [this](int64_t count) { options.set_protected_(count > 0); },
      "Refuse every deletion of the VM; --protected=false lifts that");
  command.add_flag_function(
      "--preemptible", [this](int64_t count) { options.set_preemptible(count > 0); },
      "Let VMs of higher priority evict this VM; --preemptible=false turns it off");
  command.add_flag_function(
      "--restart-without-fence",
      [this](int64_t count) { options.set_restart_without_fence(count > 0); },
      "Restart elsewhere as soon as the node is silent, at the risk of running twice; "
      "--restart-without-fence=false turns it off");
  AddChoice<v1::EvictionStrategy>(
      command, "--eviction",
      {{"migrate", v1::EVICTION_STRATEGY_MIGRATE},
       {"restart", v1::EVICTION_STRATEGY_RESTART},
       {"stop", v1::EVICTION_STRATEGY_STOP}},
      [this](v1::EvictionStrategy eviction) { options.set_eviction(eviction); },
      "What a drain does with the running VM: migrate it live, restart it elsewhere, or stop it "
      "until the uncordon. A new VM has migrate");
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
                      "node's agent manages the guest again. A stopped guest stays stopped")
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
  AddGuestOptions(command);
  command
      .add_option("--user-data", user_data_file,
                  "File of up to 16 KiB for the template's prepare program, e.g. a cloud-init "
                  "configuration; - reads standard input. It is never shown again")
      ->check([](const std::string& path) { return path.empty() ? "the path is empty" : ""; })
      ->needs("--template");
  await.AddTo(command, "the guest runs");
  CLI::Option* const queue = command.add_flag(
      "--queue", wait,
      "If no node fits, join the pending queue and exit with code 0; see blixardctl vm pending");
  command
      .add_option("--queue-seconds", wait_seconds,
                  "Leave the pending queue after this many seconds. Default: no limit")
      ->needs(queue);
  command.add_flag("--preempt", preempt,
                   "If no node fits, evict preemptible VMs of lower priority");
}

absl::Status SubmitVms(const CommandContext& context, const SubmitFlags& flags,
                       const v1::PlaceVmsRequest& batch, bool dry_run) {
  if (batch.vms_size() > 1 && batch.at_least() != static_cast<uint32_t>(batch.vms_size())) {
    return absl::InvalidArgumentError(
        "VMs with --queue, --priority, --template or another lifecycle flag are placed as a gang; "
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
  const auto response = SubmitGang(context, flags, batch, dry_run);
  if (!response.ok()) return response.status();
  const std::string vms = batch.vms_size() == 1
                              ? "VM " + VmName(batch.tenant(), batch.vms(0).name())
                              : absl::StrCat(batch.vms_size(), " VMs");
  absl::Status status =
      FinishWrite(context, {.dry_run = dry_run}, RunFlags::Until::kStarted,
                  vms + (response->steps().empty() ? " pending" : " placed"), response);
  if (!status.ok() || !flags.await.is_wanted || dry_run) return status;
  AwaitedVms awaited = {.tenant = batch.tenant(),
                        .state = flags.stopped ? v1::VM_STATE_STOPPED : v1::VM_STATE_RUNNING};
  for (const v1::NewVm& vm : batch.vms()) awaited.names.push_back(vm.name());
  return AwaitVms(context, flags.await, awaited);
}

}  // namespace blixard::rpc
