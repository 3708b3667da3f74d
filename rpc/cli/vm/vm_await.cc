#include "rpc/cli/vm/vm_await.h"

#include <chrono>
#include <iostream>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kVmPollInterval = absl::Milliseconds(200);

std::string DescribeAwaited(const v1::Vm& vm) {
  const std::string& message = vm.status().message();
  return absl::StrCat("VM ", VmName(vm.tenant(), vm.name()),
                      vm.node_name().empty() ? "" : " on " + vm.node_name(), " is ",
                      DescribeState(vm), message.empty() ? "" : ": ", message);
}

// Nullopt while the VM is on its way.
std::optional<absl::Status> FindResult(const v1::Vm& vm, v1::VmState wanted) {
  const v1::VmStatus& status = vm.status();
  const auto error = [&](absl::string_view note) {
    return absl::FailedPreconditionError(absl::StrCat(DescribeAwaited(vm), note));
  };
  if (wanted == v1::VM_STATE_STOPPED) {
    if (status.desired() != wanted) return error("; it was started again");
    if (status.observed() == wanted || status.observed() == v1::VM_STATE_PENDING)
      return absl::OkStatus();
  }
  // Only an agent, which does not manage such a VM, says something about a start or stop.
  const bool is_changing =
      status.observed() == v1::VM_STATE_STARTING || status.observed() == v1::VM_STATE_STOPPING;
  if (is_changing && status.options().template_name().empty() && !status.message().empty())
    return error("");
  if (wanted == v1::VM_STATE_STOPPED) return std::nullopt;
  const bool is_paused = status.guest().pause() != v1::GuestStatus::NOT_PAUSED;
  if (status.observed() == wanted && !is_paused) return absl::OkStatus();
  // Under a restart policy, a short job can end before anyone has seen it run.
  if (status.desired() != wanted && status.observed() == v1::VM_STATE_STOPPED) {
    const bool may_end = status.guest_options().restart_policy() != v1::GuestOptions::ALWAYS;
    return may_end ? absl::OkStatus() : error("; it was stopped again");
  }
  if (status.observed() != v1::VM_STATE_FAILED) return std::nullopt;
  const bool is_blocked =
      !status.guest().changed_disks().empty() || !status.guest().departure().empty();
  return error(is_blocked ? "" : "; the cluster keeps trying to start it");
}

}  // namespace

void AwaitFlags::AddTo(CLI::App& command, const std::string& result) {
  CLI::Option* const awaits = command.add_flag(
      "--await", is_wanted, "Wait until " + result + ", and exit with code 1 if that fails");
  if (command.get_option_no_throw("--dry-run") != nullptr) awaits->excludes("--dry-run");
  command
      .add_option("--max-seconds", max_seconds,
                  "Stop waiting after this many seconds and exit with code 1; the request stays in "
                  "effect. Default: no limit")
      ->needs(awaits);
}

absl::Status AwaitVms(const CommandContext& context, const AwaitFlags& flags,
                      const AwaitedVms& vms) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(flags.max_seconds);
  VmFlags named;
  named.tenant = vms.tenant;
  std::string shown;
  for (auto name = vms.names.begin(); name != vms.names.end();) {
    named.name = *name;
    const auto found = FindVm(named, context);
    if (!found.ok()) return found.status();
    const std::string state = DescribeAwaited(found->vm());
    if (const std::optional<absl::Status> result = FindResult(found->vm(), vms.state)) {
      if (!result->ok()) return *result;
      if (!context.json()) PrintLine(state);
      ++name;
      continue;
    }
    if (flags.max_seconds > 0 && std::chrono::steady_clock::now() >= deadline)
      return absl::FailedPreconditionError(absl::StrCat("--max-seconds has passed; ", state));
    if (std::exchange(shown, state) != state) std::cerr << EscapeText(state) << "\n";
    absl::SleepFor(kVmPollInterval);
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
