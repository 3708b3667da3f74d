// blixardctl cluster problems.
#include "rpc/cli/problems_command.h"

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/operation_runner.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_output.h"

namespace blixard::rpc {
namespace {

void PrintProblems(const v1::ListProblemsResponse& all) {
  if (all.problems().empty()) PrintLine("no problems");
  for (const v1::Problem& problem : all.problems()) {
    PrintLine(problem.summary());
    for (const v1::Problem::Subject& subject : problem.subjects())
      PrintLine(absl::StrCat("  ", GroupName(subject.tenant(), subject.name()),
                             subject.message().empty() ? "" : ": ", subject.message()));
    const uint64_t more = problem.count() - problem.subjects_size();
    if (!problem.subjects().empty() && more > 0) PrintLine(absl::StrCat("  and ", more, " more"));
  }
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

}  // namespace

void WarnOfMisplacedVms(const CommandContext& context,
                        absl::FunctionRef<bool(const v1::Problem::Subject&)> is_affected) {
  const auto all = OperationCalls{context}.Ask(v1::ListProblemsRequest());
  if (!all.ok()) return;
  for (const v1::Problem& problem : all->problems()) {
    if (problem.kind() != v1::Problem::MISPLACED_VM) continue;
    for (const v1::Problem::Subject& vm : problem.subjects()) {
      if (is_affected(vm))
        PrintWarning(absl::StrCat("VM ", GroupName(vm.tenant(), vm.name()), ": ", vm.message()));
    }
  }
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
