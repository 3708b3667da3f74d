#include "rpc/cli/patching.h"

#include <chrono>
#include <random>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/operations_client.h"

namespace blixard::rpc {
namespace {

// An empty shell variable or 0 must not turn the precondition off.
std::string CheckAboveZero(const std::string& text) {
  uint64_t number = 0;
  return absl::SimpleAtoi(text, &number) && number != 0
             ? ""
             : "want a number above 0, got \"" + text + "\"";
}

}  // namespace

void AddVersionFlag(CLI::App& command, CommandContext& context) {
  command
      .add_option_function<uint64_t>(
          "--if-version",
          [&context](uint64_t version) { context.precondition.set_version(version); },
          "Change nothing and exit with code 1 unless this is still the current version")
      ->check(CheckAboveZero);
}

void AddIdFlag(CLI::App& command, CommandContext& context) {
  command
      .add_option_function<uint64_t>(
          "--if-id", [&context](uint64_t id) { context.precondition.set_id(id); },
          "Change nothing and exit with code 1 unless the name still has this ID")
      ->check(CheckAboveZero);
}

absl::Status CheckIfFlags(const v1::Precondition& stated, const v1::Precondition& read) {
  if (stated.id() != 0 && stated.id() != read.id())
    return absl::AbortedError(absl::StrCat("--if-id does not match the current ID ", read.id()));
  if (stated.version() != 0 && stated.version() != read.version())
    return absl::AbortedError("--if-version does not match the current version");
  return absl::OkStatus();
}

void RemoveDefaultsFromHelp(CLI::App& command) {
  for (CLI::Option* const option : command.get_options()) {
    const std::string help = option->get_description();
    option->description(help.substr(0, help.find(". Default: ")));
  }
}

absl::Status NothingToChangeError() {
  return absl::InvalidArgumentError("nothing to change; see --help for the flags");
}

absl::Status RetryOnConflict(const CommandContext& context,
                             const std::function<absl::Status()>& attempt) {
  if (context.precondition.ByteSizeLong() > 0) return attempt();
  using Clock = std::chrono::steady_clock;
  constexpr unsigned kMaxPauseMs = 50;
  const auto deadline = Clock::now() + std::chrono::duration<double>(context.timeout_s);
  while (true) {
    absl::Status status = attempt();
    if (!absl::IsAborted(status) || Clock::now() >= deadline) return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(std::random_device()() % kMaxPauseMs));
  }
}

absl::StatusOr<v1::Vm> FindPlacedSince(PlacementClient& client, const v1::GetVmRequest& vm,
                                       uint64_t operation) {
  const auto placed = client.Ask(vm);
  if (!placed.ok()) return placed.status();
  v1::GetOperationRequest request;
  request.set_tenant(vm.tenant());
  request.set_id(operation);
  const auto queued = OperationsClient(client).Ask(request);
  if (!queued.ok()) return queued.status();
  if (queued->operation().state() == v1::Operation::SUCCEEDED) return placed->vm();
  return absl::AbortedError("the VM was replaced");
}

absl::Status PrintUpdated(const CommandContext& context, absl::Status sent,
                          const std::string& subject) {
  if (sent.ok()) PrintLine(context.json() ? "{}" : subject + " updated");
  return sent;
}

}  // namespace blixard::rpc
