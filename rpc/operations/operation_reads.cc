#include "rpc/operations/operation_reads.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "rpc/service/pending_vms.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/specs.h"
#include "rpc/status/valid_text.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/node_failures.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

namespace stored = scheduler::stored;
using scheduler::ClusterState;
using scheduler::RecordKind;

constexpr size_t kPageItems = 1000;
constexpr size_t kMaxScannedRecords = 20'000;  // bounds how long a page holds the state's lock

// `add` returns how many items a record added to the page. Returns the next page token.
uint64_t ScanPage(const ClusterState& state, RecordKind kind, uint64_t token,
                  absl::FunctionRef<size_t(const stored::Record&)> add) {
  size_t items = 0;
  size_t scanned = 0;
  uint64_t next = 0;
  state.lifecycle().records().Scan(kind, token, [&](const stored::Record& record) {
    if (items >= kPageItems || ++scanned > kMaxScannedRecords) {
      next = record.id();
      return false;
    }
    items += add(record);
    return true;
  });
  return next;
}

template <class Request>
bool MatchesTenant(const Request& request, const stored::Operation& operation) {
  if (!request.has_tenant()) return true;
  return scheduler::HasTenant(operation) &&
         operation.tenant() == scheduler::TenantKey(request.tenant());
}

// A pending request can wait for a victim of another tenant, whose name its owner must not learn.
template <class Request>
v1::Operation DescribeFor(const Request& request, const ClusterState& state, uint64_t id) {
  v1::Operation operation =
      DescribeOperation(id, state.lifecycle().operation(id), state.EstimateTime().value);
  if (request.has_tenant() && operation.blocked_tenant() != operation.tenant()) {
    if (operation.kind() == v1::Operation::MIGRATE && !operation.blocked_vm().empty())
      operation.set_reason("waiting for another tenant's VM in its affinity group");
    operation.clear_blocked_tenant();
    operation.clear_blocked_vm();
  }
  return operation;
}

// Log time omits the idle time before each change of leader, so the wall clock is more accurate.
uint64_t AgeOf(const stored::Operation& operation, uint64_t now) {
  if (operation.created_unix_ms() == 0) return now - std::min(now, operation.created());
  return std::max<int64_t>(absl::ToUnixMillis(absl::Now()) - operation.created_unix_ms(), 0) / 1000;
}

// A drain waits for every start and stop on its node, so it lists them among its steps.
uint64_t FindDrain(const ClusterState& state, uint32_t node) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  for (const uint64_t id :
       scheduler::IdsOf(table.index().operations_by_node, scheduler::NodeId{node})) {
    if (table.operation(id).kind() == stored::Operation::DRAIN) return id;
  }
  return 0;
}

void DescribeMaintenance(const stored::Maintenance& state, v1::Maintenance& message) {
  message.set_paused(state.is_paused());
  message.set_parallel(state.parallel());
  message.set_run_command(state.runs_command());
  for (const stored::Maintenance::Node& node : state.nodes()) {
    v1::Maintenance::Node& added = *message.add_nodes();
    added.set_name(ValidText(node.name()));
    added.set_phase(static_cast<v1::Maintenance::Node::Phase>(node.phase()));
    added.set_drain(node.drain());
    added.set_message(ValidText(node.message()));
  }
}

// For an ended rolling maintenance that can be continued.
void AddFinishedNodes(const ClusterState& state, const stored::Operation& operation,
                      v1::Operation& message) {
  const uint64_t series = state.lifecycle().cluster().open_series();
  if (series == 0 || operation.series() != series || !scheduler::IsFinished(operation)) return;
  state.lifecycle().records().Scan(RecordKind::kNode, 0, [&](const stored::Record& record) {
    const scheduler::NodeId node{static_cast<uint32_t>(record.id())};
    if (record.node().finished_series() == series)
      message.mutable_maintenance()->add_finished_nodes(
          std::string(state.ledger().fleet().name(node)));
    return message.maintenance().finished_nodes_size() < int{scheduler::kMaxMaintainedNodes};
  });
}

void DescribeReserve(const scheduler::Fleet& fleet, v1::GetSettingsResponse& response) {
  for (size_t i = 0; i < 2 && fleet.failover_reserve_percent() > 0; ++i) {
    auto& use =
        *(i == 0 ? response.mutable_reserve_vcpu_milli() : response.mutable_reserve_memory_mib());
    use.set_reserved(fleet.failover_reserve(i).reserved);
    use.set_free(fleet.failover_reserve(i).free);
  }
}

void AddPolicy(const ClusterState& state, const stored::Policy& policy,
               v1::ListPoliciesResponse& response) {
  if (policy.kind() == stored::Policy::GROUP) {
    const scheduler::GroupName group = scheduler::SplitGroupName(policy.name());
    v1::DisruptionBudget& budget = *response.add_budgets();
    budget.set_group(std::string(group.name));
    budget.set_tenant(std::string(group.tenant));
    budget.set_max_unavailable(policy.max_unavailable());
    if (!policy.set_by().empty()) budget.set_set_by(ValidText(policy.set_by()));
    budget.set_version(scheduler::RecordVersion(policy));
    return;
  }
  const stored::Policy effective = state.lifecycle().TenantPolicy(policy.name());
  v1::TenantLimits& limits = *response.add_limits();
  limits.set_tenant(policy.name().empty() ? std::string(scheduler::kDefaultTenant) : policy.name());
  limits.set_version(scheduler::RecordVersion(policy));
  limits.set_max_priority(effective.max_priority());
  limits.set_max_pending(effective.max_pending());
}

}  // namespace

v1::Operation DescribeOperation(uint64_t id, const stored::Operation& operation, uint64_t now) {
  v1::Operation message;
  message.set_id(id);
  message.set_kind(static_cast<v1::Operation::Kind>(operation.kind()));
  message.set_state(static_cast<v1::Operation::State>(operation.state()));
  message.set_subject(operation.subject());
  message.set_tenant(operation.tenant());
  message.set_total(operation.total());
  message.set_done(operation.done());
  message.set_failed(operation.failed());
  if (operation.vm() != 0) message.set_vm_id(operation.vm());
  if (operation.stopped() > 0) message.set_stopped(operation.stopped());
  const bool has_both = !operation.reason().empty() && !operation.warning().empty();
  message.set_reason(
      ValidText(absl::StrCat(operation.reason(), has_both ? "; " : "", operation.warning())));
  message.set_blocked(operation.blocked());
  if (operation.has_maintenance())
    DescribeMaintenance(operation.maintenance(), *message.mutable_maintenance());
  message.set_blocked_vm(operation.blocked_vm());
  message.set_blocked_tenant(operation.blocked_tenant());
  message.set_age_seconds(AgeOf(operation, now));
  if (operation.deadline() != 0 && !scheduler::IsFinished(operation)) {
    message.set_remaining_seconds(std::max(now, operation.deadline()) - now);
  }
  return message;
}

std::optional<v1::Step> FindStep(const ClusterState& state, const stored::Record& record) {
  const stored::VmRecord& vm = record.vm();
  const bool starts = vm.observed() == stored::VM_STARTING;
  const bool changes_state = starts || vm.observed() == stored::VM_STOPPING;
  if (!vm.has_migration() && !changes_state) return std::nullopt;
  const auto status = scheduler::lifecycle::FindVmStatus(state, {vm.tenant(), vm.name()});
  const auto placed = scheduler::DescribeVm(state, {vm.tenant(), vm.name()});
  if (!status.has_value() || !placed.has_value()) return std::nullopt;
  const auto has_agent = [&](uint32_t node) {
    return scheduler::HasAgent(state.lifecycle().node(scheduler::NodeId{node}));
  };
  const std::string node(placed->node_name.view());
  v1::Step step;
  step.set_tenant(vm.tenant());
  step.set_vm(vm.name());
  step.set_vm_id(record.id());
  step.set_operation(status->operation != 0 ? status->operation : FindDrain(state, vm.node()));
  step.set_generation(status->generation);
  step.set_awaits_owner(!has_agent(vm.node()));
  if (scheduler::IsMigrating(vm) || !changes_state) {
    step.set_kind(v1::Step::MIGRATE);
    step.set_source(node);
    step.set_target(status->target);
    SetCellsAndGpus(status->target_holding, step);
    step.set_queued(!scheduler::IsMigrating(vm));
    // If one end has an agent, the owner speaks only when the other end's report is due.
    const stored::Migration& migration = vm.migration();
    const uint32_t awaited =
        migration.phase() == stored::Migration::SETTLE_TARGET ? migration.target() : vm.node();
    step.set_awaits_owner(migration.phase() >= stored::Migration::TRANSFER && !has_agent(awaited));
  } else if (starts) {
    step.set_kind(v1::Step::START);
    step.set_target(node);
    SetCellsAndGpus(*placed, step);
  } else {
    step.set_kind(vm.preempted_by() != 0 ? v1::Step::PREEMPT : v1::Step::STOP);
    step.set_source(node);
  }
  return step;
}

absl::Status ReadState(const ClusterState& state, const v1::GetOperationRequest& request,
                       v1::GetOperationResponse& response) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  if (!table.Has(RecordKind::kOperation, request.id()) ||
      !MatchesTenant(request, table.operation(request.id()))) {
    return absl::NotFoundError(absl::StrCat("operation ", request.id(), " not found"));
  }
  *response.mutable_operation() = DescribeFor(request, state, request.id());
  AddFinishedNodes(state, table.operation(request.id()), *response.mutable_operation());
  return absl::OkStatus();
}

absl::Status ReadState(const ClusterState& state, const v1::ListOperationsRequest& request,
                       v1::ListOperationsResponse& response) {
  const auto add = [&](const stored::Record& record) -> size_t {
    const stored::Operation& operation = record.operation();
    if (!MatchesTenant(request, operation)) return 0;
    if (scheduler::IsFinished(operation) && !request.include_finished()) return 0;
    if (request.has_kind() && request.kind() != static_cast<int>(operation.kind())) return 0;
    *response.add_operations() = DescribeFor(request, state, record.id());
    return 1;
  };
  response.set_next_page_token(ScanPage(state, RecordKind::kOperation, request.page_token(), add));
  return absl::OkStatus();
}

absl::Status ReadState(const ClusterState& state, const v1::ListStepsRequest& request,
                       v1::ListStepsResponse& response) {
  const auto add = [&](const stored::Record& record) -> size_t {
    std::optional<v1::Step> step = FindStep(state, record);
    if (!step || (request.operation() != 0 && step->operation() != request.operation())) return 0;
    *response.add_steps() = *std::move(step);
    return 1;
  };
  response.set_next_page_token(ScanPage(state, RecordKind::kVm, request.page_token(), add));
  return absl::OkStatus();
}

absl::Status ReadState(const ClusterState& state, const v1::ListPendingVmsRequest& request,
                       v1::ListPendingVmsResponse& response) {
  const absl::string_view tenant = scheduler::TenantKey(request.tenant());
  if (!request.name().empty()) {
    v1::GetVmRequest named;
    named.set_tenant(request.tenant());
    named.set_name(request.name());
    if (absl::Status valid = CheckRead(named); !valid.ok()) return valid;
    if (std::optional<v1::Vm> vm = FindPendingVm(state, {tenant, request.name()}))
      *response.add_vms() = *std::move(vm);
    return absl::OkStatus();
  }
  const auto add = [&](const stored::Record& record) -> size_t {
    if (request.has_tenant() && record.submission().tenant() != tenant) return 0;
    auto vms = scheduler::lifecycle::ListPendingVms(state, record.id());
    // Specs are repeated for each VM of a gang, and could exceed the message size limit.
    constexpr size_t kSpecBytesPerItem = 256;
    size_t bytes = 0;
    for (const scheduler::VmDetails& vm : vms) bytes += vm.needs.size() + vm.labels.size();
    const bool has_specs = request.with_specs() && bytes <= kPageItems * kSpecBytesPerItem;
    for (scheduler::VmDetails& vm : vms) {
      *response.add_vms() = DescribePendingVm(
          state, std::move(vm), has_specs ? PendingSpec::kShown : PendingSpec::kOmitted);
      if (has_specs) response.mutable_vms()->rbegin()->mutable_needs();
    }
    return vms.size() + (has_specs ? bytes / kSpecBytesPerItem : 0);
  };
  response.set_next_page_token(ScanPage(state, RecordKind::kSubmission, request.page_token(), add));
  return absl::OkStatus();
}

absl::Status ReadState(const ClusterState& state, const v1::ListPoliciesRequest& request,
                       v1::ListPoliciesResponse& response) {
  const auto add = [&](const stored::Record& record) -> size_t {
    AddPolicy(state, record.policy(), response);
    return 1;
  };
  response.set_next_page_token(ScanPage(state, RecordKind::kPolicy, request.page_token(), add));
  return absl::OkStatus();
}

absl::Status ReadState(const ClusterState& state, const v1::GetSettingsRequest& /*request*/,
                       v1::GetSettingsResponse& response) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  CHECK(response.mutable_settings()->ParseFromString(table.settings().SerializeAsString()));
  response.set_version(scheduler::RecordVersion(table.cluster().settings()));
  response.set_mass_failure(HasMassFailure(state));
  DescribeReserve(state.ledger().fleet(), response);
  if (const std::string& author = table.cluster().mac_prefix_set_by(); !author.empty())
    response.set_mac_prefix_set_by(ValidText(author));
  if (const std::string& author = table.cluster().failover_reserve_set_by(); !author.empty())
    response.set_failover_reserve_set_by(ValidText(author));
  response.set_fencing_paused(table.cluster().fencing_paused());
  table.records().Scan(RecordKind::kNode, 0, [&](const stored::Record& record) {
    const scheduler::NodeId node{static_cast<uint32_t>(record.id())};
    if (record.node().fencing_paused())
      response.add_fencing_paused_nodes(std::string(state.ledger().fleet().name(node)));
    return response.fencing_paused_nodes_size() < int{kPageItems};
  });
  response.set_nodes_awaiting_report(static_cast<uint32_t>(table.unreported_nodes().size()));
  const stored::Owner& owner = table.cluster().owner();
  if (!owner.id().empty()) response.set_owner_id(owner.id());
  *response.mutable_inherited_owner_ids() = owner.inherited_ids();
  return absl::OkStatus();
}

}  // namespace blixard::rpc
