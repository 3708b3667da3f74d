#include "rpc/dashboard/listings.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/dashboard/page_scan.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/service/placement_answers.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::dashboard {
namespace {

using scheduler::ClusterState;
using scheduler::PlacementStateMachine;
using scheduler::RecordKind;

void AddOperation(const ClusterState& state, uint64_t id, Response& response) {
  *response.add_operations() =
      rpc::DescribeOperation(id, state.lifecycle().operation(id), state.EstimateTime().value);
}

}  // namespace

absl::Status ShowNode(const PlacementStateMachine& machine, const Parameters& parameters,
                      Response& response) {
  const std::string name = parameters.Get("name");
  const absl::StatusOr<uint64_t> page = parameters.Page();
  if (!page.ok()) return page.status();
  return machine.Read([&](const ClusterState& state, raft::LogIndex) {
    const std::optional<scheduler::NodeDetails> node = scheduler::DescribeNode(state, name);
    if (!node) return absl::NotFoundError(absl::StrCat("node \"", name, "\" not found"));
    AddNode(state, *node, response);
    for (const uint32_t slot : state.vms().SlotsOn(state.ledger().fleet().Find(name))) {
      if (slot < *page) continue;
      if (!HasRoom(response.vms(), slot, response)) break;
      AddVmInSlot(state, slot, response);
    }
    return absl::OkStatus();
  });
}

absl::Status ShowVm(const PlacementStateMachine& machine, const Parameters& parameters,
                    Response& response) {
  const std::string tenant = parameters.Get("tenant");
  const std::string name = parameters.Get("name");
  v1::GetVmRequest request;
  request.set_tenant(tenant);
  request.set_name(name);
  if (absl::Status valid = rpc::CheckRead(request); !valid.ok()) return valid;
  const scheduler::VmKey key = {scheduler::TenantKey(tenant), name};
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    if (const auto vm = scheduler::DescribeVm(state, key)) return AddVm(state, *vm, response);
    const uint64_t operation = state.lifecycle().FindPending(key);
    for (const scheduler::VmDetails& vm : scheduler::lifecycle::ListPendingVms(state, operation)) {
      if (vm.name.view() == name) AddVm(state, vm, response);
    }
  });
  if (!response.vms().empty()) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat("VM \"", name, "\" not found"));
}

absl::Status ListPendingVms(const PlacementStateMachine& machine, const Parameters& parameters,
                            Response& response) {
  const std::string part = absl::AsciiStrToLower(parameters.Get("q"));
  return ScanPage(
      machine, parameters.Page(), response, [&](const ClusterState& state, uint64_t from) {
        uint64_t id = kEnd;
        state.lifecycle().records().Scan(RecordKind::kSubmission, from, [&](const auto& record) {
          id = record.id();
          return false;
        });
        if (id == kEnd || !HasRoom(response.vms(), id, response)) return kEnd;
        for (scheduler::VmDetails& vm : scheduler::lifecycle::ListPendingVms(state, id)) {
          if (ContainsIgnoringCase(vm.name.view(), part)) AddVmRow(state, std::move(vm), response);
        }
        return id + 1;
      });
}

absl::Status ListOperations(const PlacementStateMachine& machine, const Parameters& parameters,
                            Response& response) {
  return ScanPage(machine, parameters.Page(), response,
                  [&](const ClusterState& state, uint64_t from) {
                    const auto& active = state.lifecycle().index().active;
                    const auto next = active.lower_bound(from);
                    if (next == active.end() || !HasRoom(response.operations(), *next, response))
                      return kEnd;
                    AddOperation(state, *next, response);
                    return *next + 1;
                  });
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
  response.mutable_events()->Add(page.events().rbegin(), page.events().rend());
  return status;
}

// The index is not ordered by one number, so here a page is an offset.
absl::Status ListMigrations(const PlacementStateMachine& machine, const Parameters& parameters,
                            Response& response) {
  const absl::StatusOr<uint64_t> page = parameters.Page();
  if (!page.ok()) return page.status();
  machine.Read([&](const ClusterState& state, raft::LogIndex) {
    uint64_t offset = 0;
    for (const auto& [operation, vm] : state.lifecycle().index().migrations_by_operation) {
      if (offset++ < *page) continue;
      if (!HasRoom(response.migrations(), offset - 1, response)) break;
      const auto* const record = state.lifecycle().records().Find(RecordKind::kVm, vm);
      if (auto step = rpc::FindStep(state, *record)) *response.add_migrations() = *std::move(step);
    }
  });
  return absl::OkStatus();
}

absl::Status ListTenants(const PlacementStateMachine& machine, const Parameters& parameters,
                         Response& response) {
  v1::ListTenantsRequest request;
  request.set_page_size(kPageRows);
  request.set_after(parameters.Get("page"));
  v1::ListTenantsResponse page;
  const grpc::Status status = rpc::AnswerRead(machine, request, &page);
  if (!status.ok()) return absl::InvalidArgumentError(status.error_message());
  if (page.more()) response.set_next_page(page.tenants().rbegin()->name());
  response.mutable_tenants()->Swap(page.mutable_tenants());
  return absl::OkStatus();
}

absl::Status ListGroups(const PlacementStateMachine& machine, const Parameters& parameters,
                        Response& response) {
  v1::ListGroupsRequest request;
  request.set_page_size(kPageRows);
  request.set_after(parameters.Get("page"));
  v1::ListGroupsResponse page;
  const grpc::Status status = rpc::AnswerRead(machine, request, &page);
  if (!status.ok()) return absl::InvalidArgumentError(status.error_message());
  if (page.more()) {
    const v1::Group& last = *page.groups().rbegin();
    response.set_next_page(
        scheduler::QualifyGroupName({.tenant = last.tenant(), .name = last.name()}));
  }
  response.mutable_groups()->Swap(page.mutable_groups());
  return absl::OkStatus();
}

absl::Status ListPools(const PlacementStateMachine& machine, const Parameters& parameters,
                       Response& response) {
  v1::ListPoolsRequest request;
  request.set_after(parameters.Get("page"));
  v1::ListPoolsResponse page;
  absl::Status status = machine.Read([&](const ClusterState& state, raft::LogIndex) {
    return rpc::ReadState(state, request, page);
  });
  response.set_next_page(page.next_after());
  response.mutable_pools()->Swap(page.mutable_pools());
  return status;
}

}  // namespace blixard::dashboard
