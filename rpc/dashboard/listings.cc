#include "rpc/dashboard/listings.h"

#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <vector>

#include "rpc/client/event_text.h"
#include "rpc/dashboard/state_scan.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/service/placement_answers.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/operation_text.h"
#include "scheduler/replicated/store/definitions.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::dashboard {
namespace {

using scheduler::ClusterState;
using scheduler::DefinitionKind;
using scheduler::PlacementStateMachine;
using scheduler::RecordKind;

v1::Operation ReadOperation(const ClusterState& state, uint64_t id) {
  return rpc::DescribeOperation(id, state.lifecycle().operation(id), state.EstimateTime().value);
}

void AddOperation(const ClusterState& state, uint64_t id, Response& response) {
  Operation& row = *response.add_operations();
  *row.mutable_object() = ReadOperation(state, id);
  row.set_name(rpc::NameOperation(row.object()));
  row.set_state(rpc::DescribeProgress(row.object()));
}

void AddStep(const ClusterState& state, const v1::Step& step, Response& response) {
  Step& row = *response.add_steps();
  *row.mutable_object() = step;
  row.set_text(rpc::DescribeStep(step));
  if (!step.awaits_owner()) return;
  rpc::StepList steps;
  *steps.Add() = step;
  row.set_advice(rpc::AdviseOwner(ReadOperation(state, step.operation()), steps));
}

std::vector<RowKey> FindDefinitions(const PlacementStateMachine& machine, DefinitionKind kind,
                                    const Parameters& parameters, Response& response) {
  PageFinder page(parameters.cursor());
  scheduler::DefinitionKey last = {.kind = kind};
  ScanState(machine, [&](const ClusterState& state) {
    const auto next = state.definitions().upper_bound(last);
    if (next == state.definitions().end() || next->first.kind != kind) return false;
    last = next->first;
    page.Offer({.text = last.name});
    return true;
  });
  return page.Finish(response);
}

std::optional<uint32_t> FindMaxUnavailable(const ClusterState& state, const std::string& group) {
  const auto& record = state.lifecycle().FindPolicy(scheduler::stored::Policy::GROUP, group);
  if (!record.has_policy()) return std::nullopt;
  return record.policy().max_unavailable();
}

}  // namespace

absl::Status ListOperations(const PlacementStateMachine& machine, const Parameters& parameters,
                            Response& response) {
  PageFinder page(parameters.cursor());
  uint64_t last = 0;
  ScanState(machine, [&](const ClusterState& state) {
    const auto& active = state.lifecycle().index().active;
    const auto next = active.upper_bound(last);
    if (next == active.end()) return false;
    last = *next;
    page.Offer({.id = last});
    return true;
  });
  ReadRows(machine, page.Finish(response), [&](const ClusterState& state, const RowKey& key) {
    if (state.lifecycle().Has(RecordKind::kOperation, key.id))
      AddOperation(state, key.id, response);
  });
  return absl::OkStatus();
}

absl::Status ListHistory(const PlacementStateMachine& machine, const Parameters& /*parameters*/,
                         Response& response) {
  constexpr int kRows = 20;
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    const auto& history = state.lifecycle().index().history;
    for (auto at = history.rbegin(); at != history.rend() && response.operations_size() < kRows;
         ++at) {
      AddOperation(state, at->second, response);
    }
  });
  return absl::OkStatus();
}

absl::Status ListSteps(const PlacementStateMachine& machine, const Parameters& parameters,
                       Response& response) {
  PageFinder page(parameters.cursor());
  ScanRecords(machine, RecordKind::kVm, [&](const ClusterState& state, const auto& record) {
    if (rpc::FindStep(state, record)) page.Offer({.id = record.id()});
  });
  ReadRows(machine, page.Finish(response), [&](const ClusterState& state, const RowKey& key) {
    const auto* const record = state.lifecycle().records().Find(RecordKind::kVm, key.id);
    if (record == nullptr) return;
    if (const auto step = rpc::FindStep(state, *record)) AddStep(state, *step, response);
  });
  return absl::OkStatus();
}

absl::Status ListEvents(const PlacementStateMachine& machine, const Parameters& parameters,
                        Response& response) {
  v1::ListEventsRequest request;
  if (const auto tenant = parameters.Find("tenant")) request.set_tenant(*tenant);
  request.set_vm(parameters.Get("vm"));
  request.set_node(parameters.Get("node"));
  request.set_last(kPageRows);
  v1::ListEventsResponse page;
  absl::Status status = machine.Read([&](const ClusterState& state, raft::LogIndex) {
    return rpc::ReadState(state, request, page);
  });
  for (const v1::Event& event : std::views::reverse(page.events())) {
    Event& row = *response.add_events();
    *row.mutable_object() = event;
    row.set_subject(rpc::NameSubject(event));
    row.set_text(rpc::SummarizeEvent(event));
  }
  return status;
}

absl::Status ListTenants(const PlacementStateMachine& machine, const Parameters& parameters,
                         Response& response) {
  PageFinder page(parameters.cursor());
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    state.ledger().tenants().ForEach([&](const auto& each) { page.Offer({.text = each.name}); });
  });
  for (const RowKey& key : page.Finish(response)) {
    v1::GetTenantRequest request;
    request.set_tenant(key.text);
    v1::GetTenantResponse found;
    if (rpc::AnswerRead(machine, request, &found).ok()) *response.add_tenants() = found.tenant();
  }
  return absl::OkStatus();
}

absl::Status ListGroups(const PlacementStateMachine& machine, const Parameters& parameters,
                        Response& response) {
  const auto add = [&](const ClusterState& state, const RowKey& key) {
    const std::optional<v1::Group> group = rpc::FindGroup(state, key.text);
    if (!group) return;
    Group& row = *response.add_groups();
    *row.mutable_object() = *group;
    row.set_name(rpc::GroupName(group->tenant(), group->name()));
    row.set_summary(rpc::SummarizeGroup(*group, FindMaxUnavailable(state, key.text)));
  };
  ReadRows(machine, FindDefinitions(machine, DefinitionKind::kGroup, parameters, response), add);
  return absl::OkStatus();
}

absl::Status ListPools(const PlacementStateMachine& machine, const Parameters& parameters,
                       Response& response) {
  const auto add = [&](const ClusterState& state, const RowKey& key) {
    v1::ListPoolsRequest request;
    request.set_name(key.text);
    v1::ListPoolsResponse found;
    if (!rpc::ReadState(state, request, found).ok()) return;
    Pool& row = *response.add_pools();
    *row.mutable_object() = found.pools(0);
    row.set_summary(rpc::SummarizePool(row.object()));
  };
  ReadRows(machine, FindDefinitions(machine, DefinitionKind::kPool, parameters, response), add);
  return absl::OkStatus();
}

}  // namespace blixard::dashboard
