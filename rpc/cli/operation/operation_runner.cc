#include "rpc/cli/operation/operation_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/cli/progress.h"
#include "rpc/cli/text_output.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/operation_text.h"

namespace blixard::rpc {
namespace {

using Until = RunFlags::Until;

constexpr absl::Duration kPollInterval = absl::Milliseconds(200);
// The leader needs a moment to notice that a blocker is gone.
constexpr int kPollsUntilBlocked = 4;

bool IsFinished(const v1::Operation& operation) {
  return operation.state() >= v1::Operation::SUCCEEDED;
}

// Those of a request for several nodes, or else the only one.
std::vector<v1::Operation*> OperationsOf(v1::OperationResponse& response) {
  if (response.has_operation()) return {response.mutable_operation()};
  return {response.mutable_operations()->pointer_begin(),
          response.mutable_operations()->pointer_end()};
}

// The operation that decides the state of the whole request: it is blocked only if all unfinished
// ones are, and has succeeded only if all have.
const v1::Operation& DecidingOperation(const v1::OperationResponse& response) {
  if (response.operations().empty()) return response.operation();
  return *std::ranges::min_element(response.operations(), {}, [](const v1::Operation& each) {
    return std::tuple(IsFinished(each), each.blocked(), each.state() == v1::Operation::SUCCEEDED);
  });
}

bool AwaitsOwner(const v1::OperationResponse& response) {
  return std::ranges::any_of(response.steps(),
                             [](const v1::Step& step) { return step.awaits_owner(); });
}

// A blocker may go away when a step in progress ends.
bool IsStuck(const v1::OperationResponse& response) {
  return DecidingOperation(response).blocked() &&
         std::ranges::all_of(response.steps(), [](const v1::Step& step) { return step.queued(); });
}

// Adds the steps of `operation`, or of any if that is 0, that `is_wanted` accepts.
absl::Status AddSteps(const CommandContext& context, uint64_t operation,
                      absl::FunctionRef<bool(const v1::Step&)> is_wanted,
                      v1::OperationResponse& response) {
  v1::ListStepsRequest list;
  list.set_operation(operation);
  const auto steps = OperationCalls{context}.List(list);
  // Tenants may not list steps.
  if (!steps.ok())
    return absl::IsPermissionDenied(steps.status()) ? absl::OkStatus() : steps.status();
  for (const v1::Step& step : steps->steps()) {
    if (is_wanted(step)) *response.add_steps() = step;
  }
  return absl::OkStatus();
}

// An operation can wait for a VM whose step belongs to another one. If that step needs an owner,
// waiting silently would never end.
absl::Status AddAwaitedSteps(const CommandContext& context, v1::OperationResponse& response) {
  std::set<std::pair<std::string, std::string>> awaited;
  for (const v1::Operation* const operation : OperationsOf(response)) {
    if (!IsFinished(*operation) && !operation->blocked() && !operation->blocked_vm().empty())
      awaited.emplace(operation->blocked_tenant(), operation->blocked_vm());
  }
  for (const v1::Step& step : response.steps()) awaited.erase({step.tenant(), step.vm()});
  if (awaited.empty()) return absl::OkStatus();
  const auto is_awaited = [&](const v1::Step& step) {
    return step.awaits_owner() && awaited.contains({step.tenant(), step.vm()});
  };
  return AddSteps(context, 0, is_awaited, response);
}

absl::Status Refresh(const CommandContext& context, const std::string& tenant,
                     v1::OperationResponse& response) {
  std::set<uint64_t> unfinished;
  for (v1::Operation* const operation : OperationsOf(response)) {
    if (IsFinished(*operation)) continue;
    v1::GetOperationRequest get;
    get.set_id(operation->id());
    if (!tenant.empty()) get.set_tenant(tenant);
    const auto found = OperationCalls{context}.Ask(get);
    if (!found.ok()) return found.status();
    *operation = found->operation();
    if (!IsFinished(*operation)) unfinished.insert(operation->id());
    for (const v1::Maintenance::Node& node : operation->maintenance().nodes()) {
      if (node.drain() != 0) unfinished.insert(node.drain());
    }
  }
  response.clear_steps();
  if (unfinished.empty()) return absl::OkStatus();
  const absl::Status listed = AddSteps(
      context, unfinished.size() == 1 ? *unfinished.begin() : 0,
      [&](const v1::Step& step) { return unfinished.contains(step.operation()); }, response);
  return listed.ok() ? AddAwaitedSteps(context, response) : listed;
}

absl::Status ConfirmAll(const CommandContext& context, const v1::OperationResponse& response) {
  for (const v1::Step& step : response.steps()) {
    if (!step.awaits_owner()) continue;
    if (absl::Status sent = ConfirmStep(context, step, false); !sent.ok()) return sent;
  }
  return absl::OkStatus();
}

// Whether the operation waits for a VM whose memory is being copied.
bool AwaitsTransfer(const CommandContext& context, const v1::Operation& operation) {
  if (operation.blocked_vm().empty()) return false;
  v1::GetVmRequest get;
  get.set_tenant(operation.blocked_tenant());
  get.set_name(operation.blocked_vm());
  const auto found = context.Ask(get);
  return found.ok() && found->vm().status().guest().has_migration_percent();
}

// A bar or a line per tenth, and each blocker or step of a transfer once.
class OperationProgress {
 public:
  ~OperationProgress() { EndLine(); }

  void Show(const CommandContext& context, const v1::OperationResponse& response) {
    const v1::Operation& operation = DecidingOperation(response);
    if (!bar_.has_value()) {
      const std::string name = response.has_operation()
                                   ? NameOperation(operation)
                                   : fmt::format("{} operations", response.operations_size());
      std::cerr << "waiting for " << EscapeText(name) << "\n";
      bar_.emplace("progress", Progress::IsTerminal());
    }
    const std::pair blocker(operation.blocked_vm() + operation.reason(), operation.blocked());
    if (std::exchange(blocker_, blocker) != blocker && !blocker.first.empty() &&
        (operation.blocked() || operation.has_maintenance() ||
         AwaitsTransfer(context, operation))) {
      EndLine();
      std::cerr << EscapeText(DescribeProgress(operation)) << "\n";
    }
    uint64_t done = response.operation().done();
    uint64_t total = response.operation().total();
    for (const v1::Operation& each : response.operations()) {
      done += each.done();
      total += each.total();
    }
    bar_->Show(std::min(done, total), total);
    is_line_open_ = Progress::IsTerminal() && total > 0;
  }

 private:
  void EndLine() {
    if (std::exchange(is_line_open_, false)) std::cerr << "\n";
  }

  std::optional<Progress> bar_;
  std::pair<std::string, bool> blocker_;
  bool is_line_open_ = false;
};

absl::Status UnfinishedError(const v1::Operation& operation, const char* why) {
  return absl::FailedPreconditionError(
      fmt::format("operation {0} {1} and stays active; see blixardctl operation get {0}, or end it "
                  "with blixardctl operation cancel {0}",
                  operation.id(), why));
}

absl::Status ResultOf(const v1::Operation& operation) {
  if (operation.state() == v1::Operation::SUCCEEDED) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      NameOperation(operation), operation.id() == 0 ? " would not succeed" : " did not succeed"));
}

}  // namespace

void RunFlags::AddDryRun(CLI::App& command) {
  command.add_flag("--dry-run", dry_run, "Show the result without changing anything");
}

void RunFlags::AddWaiting(CLI::App& command) {
  command.add_flag("--auto-confirm", auto_confirm,
                   "Confirm each step on a node without an agent at once. No guest moves, so use "
                   "this only where the cluster is a model");
  command.add_option("--max-seconds", max_seconds,
                     "Stop waiting after this many seconds and exit with code 1; the operation "
                     "continues. Default: no limit");
}

void RunFlags::AddAll(CLI::App& command) {
  AddDryRun(command);
  AddWaiting(command);
  command.add_flag("--no-wait", no_wait, "Return once the operation has started")
      ->excludes("--auto-confirm")
      ->excludes("--max-seconds");
}

absl::Status ConfirmStep(const CommandContext& context, const v1::Step& step, bool dry_run) {
  v1::ConfirmStepRequest request;
  request.set_dry_run(dry_run);
  request.set_tenant(step.tenant());
  request.set_name(step.vm());
  request.set_generation(step.generation());
  request.mutable_precondition()->set_id(step.vm_id());
  return OperationCalls{context}.Ask(request).status();
}

absl::Status FollowOperation(const CommandContext& context, const RunFlags& flags, Until until,
                             v1::OperationResponse& response, const std::string& tenant) {
  if (response.has_no_fit()) return absl::NotFoundError(response.no_fit());
  if (OperationsOf(response).empty() || until == Until::kStarted) return absl::OkStatus();
  if (flags.dry_run) return ResultOf(DecidingOperation(response));
  if (flags.no_wait) return Refresh(context, tenant, response);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(flags.max_seconds);
  OperationProgress progress;
  int stuck_polls = 0;
  while (true) {
    if (absl::Status read = Refresh(context, tenant, response); !read.ok()) return read;
    const v1::Operation& operation = DecidingOperation(response);
    if (IsFinished(operation)) return ResultOf(operation);
    if (until != Until::kFinished && !flags.auto_confirm && AwaitsOwner(response)) {
      return until == Until::kHandedOver && !HoldsUpRecovery(operation, response.steps())
                 ? absl::OkStatus()
                 : UnfinishedError(operation, "awaits confirmation");
    }
    if (until == Until::kHandedOver && !AwaitsOwner(response) &&
        std::ranges::contains(operation.maintenance().nodes(),
                              v1::Maintenance::Node::AWAITING_CONFIRMATION,
                              &v1::Maintenance::Node::phase))
      return absl::OkStatus();
    stuck_polls = IsStuck(response) ? stuck_polls + 1 : 0;
    if (until != Until::kFinished && stuck_polls >= kPollsUntilBlocked)
      return UnfinishedError(operation, "is blocked");
    if (flags.max_seconds > 0 && std::chrono::steady_clock::now() >= deadline) {
      return UnfinishedError(operation, "did not finish within --max-seconds");
    }
    if (until == Until::kFinished || stuck_polls == 0) progress.Show(context, response);
    if (!flags.auto_confirm || !AwaitsOwner(response)) {
      absl::SleepFor(kPollInterval);
    } else if (absl::Status sent = ConfirmAll(context, response); !sent.ok()) {
      return sent;
    }
  }
}

void PrintResult(const RunFlags& flags, const std::string& done,
                 const v1::OperationResponse& response) {
  if (response.has_no_fit()) return;
  if (flags.dry_run) PrintLine("dry run, nothing was changed:");
  if (!done.empty()) PrintLine(done);
  const auto print = [](const v1::Operation& operation) {
    PrintLine(NameOperation(operation) + ": " + DescribeProgress(operation));
  };
  if (response.has_operation()) print(response.operation());
  std::ranges::for_each(response.operations(), print);
  for (const auto& node : response.operation().maintenance().nodes())
    PrintLine("  " + DescribePhase(node));
  if (const auto& finished = response.operation().maintenance().finished_nodes();
      !finished.empty()) {
    PrintLine("  finished nodes: " + absl::StrJoin(finished, ", "));
    PrintLine("To continue without them, run blixardctl maintenance start with --skip-finished.");
  }
  for (const v1::Step& step : response.steps()) PrintLine("  " + DescribeStep(step));
  if (response.omitted_steps() > 0)
    PrintLine(fmt::format("  and {} more", response.omitted_steps()));
  if (AwaitsOwner(response)) PrintLine(AdviseOwner(DecidingOperation(response), response.steps()));
}

absl::Status FinishWrite(const CommandContext& context, const RunFlags& flags, Until until,
                         const std::string& done, absl::StatusOr<v1::OperationResponse> response) {
  if (!response.ok()) return response.status();
  absl::Status result = FollowOperation(context, flags, until, *response);
  result.Update(PrintResponse(context, response, std::bind_front(PrintResult, flags, done)));
  return result;
}

}  // namespace blixard::rpc
