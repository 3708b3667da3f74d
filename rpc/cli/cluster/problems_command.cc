// blixardctl cluster problems.
#include "rpc/cli/cluster/problems_command.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/vm_name.h"
#include "rpc/wording/object_text.h"

namespace blixard::rpc {
namespace {

std::string DescribeSubject(v1::Problem::Kind kind, const v1::Problem::Subject& subject) {
  return absl::StrCat(NameSubject(kind, subject), subject.message().empty() ? "" : ": ",
                      subject.message());
}

void PrintProblem(const char* prefix, const v1::Problem& problem) {
  PrintLine(prefix + problem.summary());
  for (const v1::Problem::Subject& subject : problem.subjects())
    PrintLine("  " + DescribeSubject(problem.kind(), subject));
  const uint64_t more = problem.count() - problem.subjects_size();
  if (!problem.subjects().empty() && more > 0) PrintLine(absl::StrCat("  and ", more, " more"));
}

void PrintProblems(const v1::ListProblemsResponse& all) {
  if (all.problems().empty()) PrintLine("no problems");
  for (const v1::Problem& problem : all.problems()) PrintProblem("", problem);
  for (const v1::Problem& notice : all.notices()) PrintProblem("Notice: ", notice);
}

absl::Status ListProblems(const ReadFlags& flags, const CommandContext& context) {
  v1::ListProblemsRequest request;
  request.set_consistency(flags.consistency());
  const auto all = OperationCalls{context}.Ask(request);
  if (absl::Status printed = PrintResponse(context, all, PrintProblems); !printed.ok())
    return printed;
  if (all->unchecked_groups() > 0)
    PrintWarning(absl::StrCat(all->unchecked_groups(),
                              " groups were not checked; see blixardctl group violations"));
  return all->problems().empty() ? absl::OkStatus()
                                 : absl::FailedPreconditionError("the cluster needs attention");
}

v1::Problem FindProblemOfKind(const v1::ListProblemsResponse& all, v1::Problem::Kind kind) {
  const auto found = std::ranges::find(all.problems(), kind, &v1::Problem::kind);
  return found == all.problems().end() ? v1::Problem() : *found;
}

// A replica reuses its list for a while, so this waits for one that reflects all earlier writes.
absl::StatusOr<v1::ListProblemsResponse> AwaitCurrentProblems(const CommandContext& context) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::duration<double>(context.timeout_s);
  const auto current = OperationCalls{context}.Ask(v1::GetSettingsRequest());
  if (!current.ok()) return current.status();
  while (std::chrono::steady_clock::now() < deadline) {
    auto all = OperationCalls{context}.Ask(v1::ListProblemsRequest());
    if (!all.ok() || all->applied_index() >= current->applied_index()) return all;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return absl::DeadlineExceededError("the list of problems is not up to date yet");
}

void WarnOfNewSubjects(const char* noun, const v1::Problem& before, const v1::Problem& after) {
  std::set<std::string> known;
  for (const v1::Problem::Subject& each : before.subjects())
    known.insert(DescribeSubject(after.kind(), each));
  for (const v1::Problem::Subject& each : after.subjects()) {
    if (!known.contains(DescribeSubject(after.kind(), each)))
      PrintWarning(noun + DescribeSubject(after.kind(), each));
  }
  if (after.count() > std::max<uint64_t>(before.count(), after.subjects_size()))
    PrintWarning(after.summary());
}

void WarnOfMisplacedVms(const CommandContext& context, const v1::ListProblemsResponse& before,
                        Overfilling overfilling) {
  const auto all = AwaitCurrentProblems(context);
  if (!all.ok())
    return PrintWarning(
        absl::StrCat("cannot check the constraints of VMs: ", all.status().message()));
  const auto warn = [&](const char* noun, v1::Problem::Kind kind) {
    WarnOfNewSubjects(noun, FindProblemOfKind(before, kind), FindProblemOfKind(*all, kind));
  };
  warn("VM ", v1::Problem::MISPLACED_VM);
  if (overfilling == Overfilling::kIgnore) return;
  warn("overfull node ", v1::Problem::OVERFULL_NODE);
  warn("overfull pool ", v1::Problem::OVERFULL_POOL);
}

void WarnOfConstrainedVms(const CommandContext& context) {
  for (const v1::GetVmRequest& request : context.constrained_vms) {
    const auto found = context.Ask(request);
    if (absl::IsNotFound(found.status())) continue;  // it is pending
    if (!found.ok())
      return PrintWarning(
          absl::StrCat("cannot check the constraints of VMs: ", found.status().message()));
    if (const v1::Vm& vm = found->vm(); vm.status().has_unmet_constraint())
      PrintWarning(absl::StrCat("VM ", VmName(vm.tenant(), vm.name()), ": ",
                                vm.status().unmet_constraint()));
  }
}

}  // namespace

absl::Status WatchForMisplacedVms(const CommandContext& context, Overfilling overfilling) {
  if (context.epilogue) return absl::OkStatus();
  const auto before = OperationCalls{context}.Ask(v1::ListProblemsRequest());
  if (absl::IsUnavailable(before.status()) || absl::IsDeadlineExceeded(before.status()))
    return before.status();
  context.epilogue = [&context, before, overfilling] {
    if (context.exit_code == kExitUnavailable) return;
    if (before.ok()) return WarnOfMisplacedVms(context, *before, overfilling);
    WarnOfConstrainedVms(context);
  };
  return absl::OkStatus();
}

void AddClusterProblems(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<ReadFlags>();
  CLI::App& command = *cluster.add_subcommand(
      "problems", "List the nodes, VMs, groups and operations that need attention");
  flags->AddTo(command);
  command.footer(
      "Exits with code 1 if there is a problem. For the replicas, see cluster health.\n\n"
      "Example:\n  blixardctl cluster problems");
  RunStep(command, flags, context, ListProblems);
}

}  // namespace blixard::rpc
