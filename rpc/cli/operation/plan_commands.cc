// blixardctl rebalance and cluster capacity.
#include <fmt/format.h>
#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/json.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/progress.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct RebalanceFlags {
  std::string goal;
  uint32_t max_moves = 10;
  bool apply = false;
  ResourceFlags large_vm;
  uint32_t numa_cells = 0;
  uint32_t gpus = 0;
  RunFlags run;
};

struct CapacityFlags {
  std::string lose = "node";
  ReadFlags reads;
};

absl::StatusOr<v1::PlanRebalanceRequest> ToRequest(const RebalanceFlags& flags) {
  v1::PlanRebalanceRequest request;
  v1::RebalanceGoal goal{};
  CHECK(v1::RebalanceGoal_Parse("REBALANCE_GOAL_" + absl::AsciiStrToUpper(flags.goal), &goal));
  request.set_goal(goal);
  request.set_max_moves(flags.max_moves);
  if (!flags.large_vm.any() && flags.numa_cells == 0 && flags.gpus == 0) return request;
  if (goal != v1::REBALANCE_GOAL_DEFRAGMENT) {
    return absl::InvalidArgumentError("the size flags apply only to --goal defragment");
  }
  v1::NewVm& vm = *request.mutable_large_vm();
  vm.mutable_needs()->set_cells(flags.numa_cells);
  vm.mutable_needs()->mutable_gpus()->set_count(flags.gpus);
  if (absl::Status valid = flags.large_vm.FillIn(vm.mutable_resources()); !valid.ok()) return valid;
  return request;
}

std::string DescribeGain(v1::RebalanceGoal goal, const v1::PlanRebalanceResponse& plan) {
  if (goal == v1::REBALANCE_GOAL_LOAD)
    return fmt::format("overload score: {:.1f} -> {:.1f}", plan.before(), plan.after());
  if (goal == v1::REBALANCE_GOAL_BALANCE) {
    return fmt::format("standard deviation of node load: {:.2f} -> {:.2f} points", plan.before(),
                       plan.after());
  }
  const std::string measure =
      goal == v1::REBALANCE_GOAL_CONSOLIDATE
          ? "empty nodes"
          : fmt::format("large VMs that fit ({})", Describe(plan.large_vm()));
  return fmt::format("{}: {:.0f} -> {:.0f}", measure, plan.before(), plan.after());
}

void PrintPlan(v1::RebalanceGoal goal, const v1::PlanRebalanceResponse& plan) {
  PrintLine(plan.steps().empty() ? "found no move that improves the goal"
                                 : fmt::format("plan of {} move{}:", plan.steps_size(),
                                               plan.steps_size() == 1 ? "" : "s"));
  uint32_t position = 0;
  for (const v1::Step& step : plan.steps()) {
    PrintLine("  " + DescribeStep(step) +
              (position++ < plan.repair_moves() ? " (repairs a group rule)" : ""));
    if (step.has_reason() && !step.with_previous())
      PrintLine(step.gain() <= 0 ? "    " + step.reason()
                                 : fmt::format("    gains {:.1f}: {}", step.gain(), step.reason()));
  }
  PrintLine(DescribeGain(goal, plan));
  for (const v1::Problem::Subject& node : plan.stuck_nodes())
    PrintLine(fmt::format("node {} stays overloaded: {}", node.name(), node.message()));
  if (plan.violations_before() > 0) {
    PrintLine(fmt::format("group rule violations: {} -> {}", plan.violations_before(),
                          plan.violations_after()));
  }
  if (plan.vms_without_history() > 0) {
    PrintLine(fmt::format(
        "waiting for the load history of {} running VMs, which {}", plan.vms_without_history(),
        goal == v1::REBALANCE_GOAL_LOAD ? "do not move for load" : "count as fully busy"));
  }
  if (plan.resting_vms() > 0)
    PrintLine(fmt::format("{} VMs rest after a migration", plan.resting_vms()));
  if (plan.truncated()) PrintLine("the search was cut short; another run may gain more");
  std::cout.flush();
}

template <class Request>
auto AskForPlan(const CommandContext& context, const Request& request) {
  if (Progress::IsTerminal()) std::cerr << "planning...\n";
  return OperationCalls{context}.Ask(request);
}

absl::Status Rebalance(const RebalanceFlags& flags, const CommandContext& context) {
  const auto request = ToRequest(flags);
  if (!request.ok()) return request.status();
  auto plan = AskForPlan(context, *request);
  if (!plan.ok()) return plan.status();
  v1::ApplyPlanRequest apply;
  apply.set_dry_run(flags.run.dry_run);
  apply.set_goal(request->goal());
  apply.set_plan(plan->plan());
  plan->clear_plan();
  if (!context.json()) PrintPlan(request->goal(), *plan);
  if (!flags.apply || plan->steps().empty()) {
    if (context.json()) {
      std::cout << "{\"plan\":" << ToJson(*plan) << "}\n";
    } else if (!plan->steps().empty()) {
      PrintLine("nothing was changed; add --apply to run the plan");
    }
    return absl::OkStatus();
  }
  auto applied = OperationCalls{context}.Ask(apply);
  if (!applied.ok()) return applied.status();
  absl::Status result = FollowOperation(context, flags.run, RunFlags::Until::kHandedOver, *applied);
  if (context.json()) {
    std::cout << "{\"plan\":" << ToJson(*plan) << ",\"result\":" << ToJson(*applied) << "}\n";
  } else {
    PrintResult(flags.run, "", *applied);
  }
  return result;
}

void PrintBalancer(const v1::GetBalancerResponse& status) {
  PrintField("mode", absl::AsciiStrToLower(v1::ClusterSettings::BalancerMode_Name(status.mode())));
  if (status.has_load())
    PrintField("overloaded",
               fmt::format("{} nodes by their latest samples; {} VMs are unmeasured",
                           status.nodes_above_threshold(), status.load().unmeasured_vms()));
  if (status.mode() == v1::ClusterSettings::OFF)
    return PrintLine("turn it on with blixardctl cluster settings --balancer-mode recommend");
  if (!status.has_round_age_seconds()) return PrintLine("this leader has not finished a round yet");
  PrintField("last round", fmt::format("{} s ago", status.round_age_seconds()));
  if (!status.has_plan()) return PrintLine("waiting: " + status.waiting_for());
  PrintPlan(v1::REBALANCE_GOAL_LOAD, status.plan());
  if (status.mode() == v1::ClusterSettings::RECOMMEND && !status.plan().steps().empty())
    PrintLine(
        "nothing was changed; blixardctl rebalance --goal load --apply plans again and moves");
}

absl::Status ShowBalancer(const std::monostate& /*flags*/, const CommandContext& context) {
  auto status = OperationCalls{context}.Ask(v1::GetBalancerRequest());
  if (status.ok() && status->has_plan()) status->mutable_plan()->clear_plan();
  return PrintResponse(context, status, PrintBalancer);
}

void PrintLosses(const std::string& kind, const v1::CheckCapacityResponse& checked) {
  for (const auto& loss : checked.losses()) {
    PrintLine(fmt::format("losing {} {} leaves {} of its {} VMs without a node:", kind,
                          loss.domain(), loss.left_over(), loss.vms()));
    for (const auto& vm : loss.left_over_vms()) {
      const std::string reason = vm.reason() == v1::REASON_NONE ? "pinned" : Words(vm.reason());
      PrintLine(fmt::format("  {:<24} {}", VmName(vm.tenant(), vm.name()),
                            vm.message().empty() ? reason : vm.message()));
    }
  }
  if (checked.has_vms_without_agent()) {
    PrintWarning(fmt::format(
        "{} VM(s) would fit only nodes without an agent, and stay down until you start them there",
        checked.vms_without_agent()));
  }
  if (checked.losses().empty()) {
    PrintLine(fmt::format("the cluster can absorb the loss of any one {} ({} checked)", kind,
                          checked.domains()));
  }
  if (const auto& domains = checked.mass_failures(); !domains.empty()) {
    constexpr int kMaxNamed = 8;
    PrintLine(fmt::format(
        "losing {} {}{} would be a mass failure, whose VMs wait until you fence its hosts", kind,
        absl::StrJoin(domains.begin(), domains.begin() + std::min(domains.size(), kMaxNamed),
                      " or "),
        domains.size() > kMaxNamed ? " or one of several others" : ""));
  }
}

absl::Status CheckCapacity(const CapacityFlags& flags, const CommandContext& context) {
  v1::CheckCapacityRequest request;
  request.set_consistency(flags.reads.consistency());
  if (flags.lose != "node") request.set_label(flags.lose);
  const auto checked = AskForPlan(context, request);
  if (checked.ok() && checked->domains() == 0 && !request.label().empty()) {
    return absl::NotFoundError(absl::StrCat("no node has the label \"", flags.lose, "\""));
  }
  absl::Status status = PrintResponse(context, checked, std::bind_front(PrintLosses, flags.lose));
  if (!status.ok() || checked->losses().empty()) return status;
  return absl::FailedPreconditionError(fmt::format("{} of {} possible {} losses cannot be absorbed",
                                                   checked->domains() - checked->absorbed(),
                                                   checked->domains(), flags.lose));
}

}  // namespace

void AddRebalanceCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<RebalanceFlags>();
  CLI::App& command =
      *app.add_subcommand("rebalance", "Plan and run migrations that improve the placement");
  command
      .add_option("--goal", flags->goal,
                  "consolidate empties nodes, defragment frees capacity for large VMs, balance "
                  "evens out the bookings, and load relieves nodes by their measured load")
      ->required()
      ->check(CLI::IsMember({"consolidate", "defragment", "balance", "load"}));
  command.add_option("--max-moves", flags->max_moves, "Maximum number of migrations")
      ->capture_default_str()
      ->check(CLI::Range(1, 10'000));
  command.add_flag("--apply", flags->apply, "Run the plan. Default: only show it");
  flags->large_vm.AddTo(command, ResourceFlags::Asked::kIfWanted);
  command.add_option("--numa-cells", flags->numa_cells, "NUMA cells of the large VM. Default: 0");
  command.add_option("--gpus", flags->gpus, "Whole GPUs of the large VM. Default: 0");
  flags->run.AddAll(command);
  command.footer(
      "Except with --goal load, a plan first repairs violated group rules. The size flags describe "
      "the large VM of --goal "
      "defragment; the default is the largest VM in the cluster.\n\n"
      "Examples:\n"
      "  blixardctl rebalance --goal consolidate --max-moves 50\n"
      "  blixardctl rebalance --goal defragment --vcpu 32 --memory-gib 448 --apply");
  RunStep(command, flags, context, Rebalance);
}

void AddClusterCapacity(CLI::App& cluster, CommandContext& context) {
  const auto flags = std::make_shared<CapacityFlags>();
  CLI::App& command = *cluster.add_subcommand(
      "capacity", "Check whether the loss of any one node, rack or zone can be absorbed");
  command
      .add_option("--lose", flags->lose,
                  "Failure domain: node, or a node label such as rack or zone")
      ->capture_default_str();
  flags->reads.AddTo(command);
  command.footer(
      "Changes nothing. Lists the VMs that would be left over, and exits with code 1 if there are "
      "any. Also names the losses that would be a mass failure, which waits for an operator.\n\n"
      "Example:\n  blixardctl cluster capacity --lose rack");
  RunStep(command, flags, context, CheckCapacity);
}

void AddClusterBalancer(CLI::App& cluster, CommandContext& context) {
  CLI::App& command = *cluster.add_subcommand(
      "balancer", "Show the balancer's latest round and its recommendations");
  command.footer(
      "Its mode and thresholds are cluster settings.\n\nExamples:\n"
      "  blixardctl cluster settings --balancer-mode recommend\n"
      "  blixardctl cluster balancer");
  RunStep(command, std::make_shared<std::monostate>(), context, ShowBalancer);
}

}  // namespace blixard::rpc
