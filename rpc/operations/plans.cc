#include "rpc/operations/plans.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "glog/logging.h"
#include "rpc/operations/lifecycle_writes.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "rpc/status/valid_text.h"
#include "scheduler/model/labels.h"
#include "scheduler/operations/failover.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/leader/maintenance_driver.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/node_failures.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

using scheduler::Sandbox;

// These keep a response below the 4 MiB that clients accept.
constexpr size_t kMaxShownVms = 10'000;
constexpr size_t kMaxShownLosses = 1000;
constexpr size_t kMaxShownStuckNodes = 100;

absl::StatusOr<scheduler::RebalanceOptions> ToOptions(const v1::PlanRebalanceRequest& request) {
  if (absl::Status valid = NameOfGoal(request.goal()).status(); !valid.ok()) return valid;
  if (request.max_moves() == 0 || request.max_moves() > scheduler::kMaxPlanMoves) {
    return absl::InvalidArgumentError(absl::StrCat(
        "max_moves: want 1 to ", scheduler::kMaxPlanMoves, ", got ", request.max_moves()));
  }
  scheduler::RebalanceOptions options = {
      .goal = static_cast<scheduler::RebalanceGoal>(request.goal()),
      .max_moves = request.max_moves()};
  if (request.has_large_vm()) {
    options.large_vm = ToNeeds(request.large_vm().resources(), request.large_vm().needs()).vm;
  }
  return options;
}

v1::Step ToStep(Sandbox& sandbox, const scheduler::Move& move) {
  const scheduler::Fleet& fleet = sandbox.engine().ledger.fleet();
  const scheduler::VmKey key = sandbox.KeyOf(move.vm);
  v1::Step step;
  step.set_kind(v1::Step::MIGRATE);
  step.set_tenant(std::string(key.tenant));
  step.set_vm(std::string(key.name));
  step.set_vm_id(move.vm);
  step.set_source(std::string(fleet.name(move.from.node)));
  step.set_target(std::string(fleet.name(move.to.node)));
  step.set_with_previous(move.with_previous);
  SetCellsAndGpus(move.to, step);
  return step;
}

v1::Step ToStep(const scheduler::Prediction::Effect& effect) {
  v1::Step step;
  step.set_kind(static_cast<v1::Step::Kind>(effect.kind));
  step.set_tenant(effect.tenant);
  step.set_vm(effect.vm);
  step.set_source(effect.source);
  step.set_target(effect.target);
  SetCellsAndGpus(effect.holding, step);
  return step;
}

// The planners know only that such VMs cannot move, and would call them pinned.
std::string ExplainLeftOver(const scheduler::PlannedState& state,
                            const scheduler::BlockedVm& blocked) {
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::stored::Disks& disks = state.lifecycle().disks(blocked.vm);
  if (scheduler::lifecycle::AreLocal(fleet, disks))
    return scheduler::lifecycle::ExplainLocalDisks(fleet, disks);
  if (scheduler::IsUnconfirmed(state.lifecycle().vm(blocked.vm)))
    return scheduler::lifecycle::kUnconfirmedBlocker;
  return blocked.message;
}

void AddLosses(const Sandbox& sandbox, std::vector<scheduler::DomainLoss> losses,
               v1::CheckCapacityResponse& response) {
  response.set_domains(static_cast<uint32_t>(losses.size()));
  response.set_absorbed(static_cast<uint32_t>(
      std::erase_if(losses, [](const auto& loss) { return loss.is_absorbed(); })));
  std::ranges::stable_sort(losses, std::greater(),
                           [](const auto& loss) { return loss.left_over.size(); });
  losses.resize(std::min(losses.size(), kMaxShownLosses));
  size_t shown = 0;
  for (const scheduler::DomainLoss& loss : losses) {
    auto& message = *response.add_losses();
    message.set_domain(ValidText(loss.domain));
    message.set_nodes(loss.nodes);
    message.set_vms(loss.vms);
    message.set_left_over(static_cast<uint32_t>(loss.left_over.size()));
    for (const scheduler::BlockedVm& blocked : loss.left_over) {
      if (++shown > kMaxShownVms) break;
      const scheduler::VmKey key = sandbox.KeyOf(blocked.vm);
      auto& vm = *message.add_left_over_vms();
      vm.set_tenant(std::string(key.tenant));
      vm.set_name(std::string(key.name));
      vm.set_reason(static_cast<v1::Reason>(blocked.misfit));
      vm.set_message(ExplainLeftOver(sandbox.state(), blocked));
    }
  }
}

void AddMassFailures(const scheduler::PlannedState& state, absl::string_view label,
                     v1::CheckCapacityResponse& response) {
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::LifecycleTable& table = state.lifecycle();
  std::map<absl::string_view, int64_t> agents_by_domain;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const scheduler::NodeId node = scheduler::Fleet::IdOfRow(row);
    if (!fleet.Contains(node) || !scheduler::HasAgent(table.node(node)) ||
        scheduler::IsUnavailable(table.node(node)) || IsEmptyInMaintenance(fleet, table, node))
      continue;
    const auto domain = label.empty() ? fleet.name(node) : fleet.attributes(row).FindLabel(label);
    if (domain) ++agents_by_domain[*domain];
  }
  const scheduler::NodeFailures now = CountNodeFailures(fleet, table, state.time().value);
  for (const auto& [domain, agents] : agents_by_domain) {
    scheduler::NodeFailures then = now;
    then.overdue += agents;
    if (then.IsMassFailure(table.settings()) &&
        response.mass_failures_size() < int{kMaxShownLosses})
      response.add_mass_failures(ValidText(domain));
  }
}

void HideOtherTenants(absl::string_view tenant, v1::OperationResponse& response) {
  for (v1::Step& step : *response.mutable_steps()) {
    if (step.tenant() == tenant) continue;
    step.clear_tenant();
    step.clear_vm();
  }
  if (!response.has_operation() || response.operation().blocked_tenant() == tenant) return;
  response.mutable_operation()->clear_blocked_tenant();
  response.mutable_operation()->clear_blocked_vm();
}

}  // namespace

grpc::Status Plan(const scheduler::PlacementPlanner& planner, const CallContext& call,
                  const v1::PlanRebalanceRequest& request, v1::PlanRebalanceResponse& response) {
  const absl::StatusOr<scheduler::RebalanceOptions> options = ToOptions(request);
  if (!options.ok()) return ToGrpcStatus(options.status());
  Sandbox sandbox(planner);
  const auto vms = sandbox.ListResidents(Sandbox::Purpose::kRebalance);
  const auto plan = scheduler::PlanRebalance(sandbox.engine(), vms, *options,
                                             [&] { return call.is_cancelled(); });
  if (!plan.ok()) return ToGrpcStatus(plan.status());
  response.set_applied_index(sandbox.applied_index().value);
  for (const scheduler::Move& move : plan->moves) *response.add_steps() = ToStep(sandbox, move);
  response.set_plan(scheduler::ToPlan(plan->moves).SerializeAsString());
  response.set_repair_moves(plan->repair_moves);
  response.set_before(plan->before);
  response.set_after(plan->after);
  response.set_violations_before(plan->violations_before);
  response.set_violations_after(plan->violations_after);
  response.set_truncated(plan->is_truncated);
  if (sandbox.engine().policy_state.load != nullptr) {
    response.set_vms_without_history(static_cast<uint32_t>(std::ranges::count_if(
        vms, [](const auto& vm) { return !vm.is_stopped && vm.claim.load[0] == 0; })));
  }
  if (request.goal() == v1::REBALANCE_GOAL_DEFRAGMENT) {
    ToMessage(plan->large_vm.resources, response.mutable_large_vm());
  }
  return grpc::Status::OK;
}

v1::PlanRebalanceResponse DescribePlan(const scheduler::LoadPlan& planned) {
  const scheduler::RebalancePlan& plan = planned.plan;
  v1::PlanRebalanceResponse response;
  for (size_t i = 0; i < plan.moves.size(); ++i) {
    const scheduler::LoadPlan::Step& named = planned.steps[i];
    v1::Step& step = *response.add_steps();
    step = ToStep(scheduler::Prediction::Effect{.tenant = named.tenant,
                                                .vm = named.vm,
                                                .source = named.source,
                                                .target = named.target,
                                                .holding = plan.moves[i].to});
    step.set_vm_id(plan.moves[i].vm);
    step.set_with_previous(plan.moves[i].with_previous);
    step.set_reason(named.reason);
    step.set_gain(plan.load_gains[i].gain);
  }
  for (size_t i = 0; i < std::min(plan.stuck_nodes.size(), kMaxShownStuckNodes); ++i) {
    v1::Problem::Subject& stuck = *response.add_stuck_nodes();
    stuck.set_name(planned.stuck_names[i]);
    stuck.set_message(plan.stuck_nodes[i].reason);
  }
  response.set_applied_index(planned.applied_index.value);
  response.set_plan(scheduler::ToPlan(plan.moves).SerializeAsString());
  response.set_before(plan.before);
  response.set_after(plan.after);
  response.set_violations_before(plan.violations_before);
  response.set_violations_after(plan.violations_after);
  response.set_truncated(plan.is_truncated);
  response.set_vms_without_history(planned.vms_without_history);
  response.set_resting_vms(planned.resting_vms);
  return response;
}

grpc::Status Plan(const scheduler::Balancer& balancer, const CallContext& call,
                  const v1::PlanRebalanceRequest& request, v1::PlanRebalanceResponse& response) {
  if (const auto options = ToOptions(request); !options.ok()) return ToGrpcStatus(options.status());
  const auto plan = balancer.Plan(request.max_moves(), std::chrono::steady_clock::now(),
                                  [&] { return call.is_cancelled(); });
  if (plan.ok()) response = DescribePlan(*plan);
  return ToGrpcStatus(plan.status());
}

grpc::Status Plan(const scheduler::PlacementPlanner& planner, const CallContext& call,
                  const v1::CheckCapacityRequest& request, v1::CheckCapacityResponse& response) {
  if (!request.label().empty()) {
    const std::vector<scheduler::Label> label = {{request.label(), ""}};
    const absl::Status valid = scheduler::ValidateLabels("label", label);
    if (!valid.ok()) return ToGrpcStatus(valid);
  }
  Sandbox sandbox(planner);
  const auto vms = sandbox.ListResidents(Sandbox::Purpose::kFailover);
  auto losses = scheduler::PlanFailover(
      sandbox.engine(), vms, request.label(), [&] { return call.is_cancelled(); },
      [&](uint64_t /*vm*/) { response.set_vms_without_agent(response.vms_without_agent() + 1); });
  if (!losses.ok()) return ToGrpcStatus(losses.status());
  response.set_applied_index(sandbox.applied_index().value);
  AddLosses(sandbox, *std::move(losses), response);
  AddMassFailures(sandbox.state(), request.label(), response);
  return grpc::Status::OK;
}

grpc::Status DryRun(const scheduler::PlacementPlanner& planner, const CallContext& call,
                    scheduler::Request request, bool runs_on_copy,
                    const scheduler::lifecycle::Replicas& replicas,
                    v1::OperationResponse& response) {
  // Validation requires an ID, but a dry run is never deduplicated.
  request.id = {.client_id = 1, .sequence = 1};
  request.terms = {};
  const absl::Status valid = scheduler::ValidateRequest(request);
  if (!valid.ok()) return ToGrpcStatus(valid);
  const auto is_cancelled = [&] { return call.is_cancelled(); };
  std::optional<scheduler::Prediction> prediction;
  scheduler::stored::LifecycleRequest command;
  CHECK(command.ParseFromString(std::string(request.body)));
  if (command.has_start_maintenance()) {
    prediction = scheduler::PredictMaintenance(planner, request, replicas, is_cancelled);
  } else if (!runs_on_copy) {
    prediction = planner.DryRun(request, is_cancelled);
  }
  // Only operators may cause a copy, also for a request that took too long for the planning thread.
  if (!prediction && call.tenant.empty() && !is_cancelled())
    prediction = Sandbox(planner).DryRun(request, is_cancelled);
  if (is_cancelled()) return grpc::Status::CANCELLED;
  if (!prediction) return {grpc::StatusCode::UNAVAILABLE, "the dry run was interrupted; try again"};
  const scheduler::Prediction& predicted = *prediction;
  if (predicted.code == scheduler::OutcomeCode::kNoFit)
    response.set_no_fit(ValidText(predicted.message));
  const size_t shown = std::min(predicted.effects.size(), kMaxShownVms);
  for (size_t i = 0; i < shown; ++i) *response.add_steps() = ToStep(predicted.effects[i]);
  response.set_omitted_steps(static_cast<uint32_t>(predicted.effects.size() - shown));
  const bool has_several = command.has_drain_nodes() || command.has_fence_nodes();
  for (const scheduler::stored::Operation& operation : predicted.operations) {
    *(has_several ? response.add_operations() : response.mutable_operation()) =
        DescribeOperation(0, operation, operation.created());
  }
  if (!call.tenant.empty()) HideOtherTenants(scheduler::TenantKey(call.tenant), response);
  return internal::ExplainLone(predicted.code, request, predicted.message);
}

}  // namespace blixard::rpc
