#include "rpc/service/placement_answers.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/service/lifecycle_status.h"
#include "rpc/service/pending_vms.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/replicated/format/manifest_owner.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/vm_key.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kMaxPageSize = 10'000;
// Clients take messages of 4 MiB.
constexpr uint64_t kEnoughBytes = uint64_t{1} << 20;

// Into the string that is there: set_name would make one more.
void CopyName(absl::string_view name, std::string* into) { into->assign(name.data(), name.size()); }

void FillIn(const scheduler::CellSpec& amounts, v1::NumaCell* message) {
  message->set_vcpu_milli(amounts.vcpu_milli);
  message->set_memory_mib(amounts.memory_mib);
}

void FillIn(const scheduler::NodeUsage& usage, v1::Node* message) {
  ToMessage(usage.allocatable, message->mutable_allocatable());
  for (const auto& cell : usage.cells) {
    v1::CellUsage& added = *message->add_cells();
    FillIn(cell.allocatable, added.mutable_allocatable());
    FillIn(cell.used, added.mutable_used());
  }
  for (const auto& device : usage.devices) {
    v1::GpuUsage& added = *message->add_gpus();
    added.set_model(device.model);
    added.set_used_milli(device.used);
    added.set_failed(device.failed);
    if (device.cell) added.set_cell(*device.cell);
  }
  for (const auto& other : usage.others) {
    v1::ResourceUsage& added = *message->add_others();
    added.set_name(other.name);
    added.set_allocatable(other.allocatable);
    added.set_used(other.used);
    added.mutable_used_by_cell()->Add(other.used_by_cell.begin(), other.used_by_cell.end());
  }
}

absl::Status CheckExpressions(const std::vector<scheduler::LabelExpression>& expressions) {
  absl::Status status;
  for (size_t i = 0; i < expressions.size(); ++i) {
    status.Update(scheduler::ValidateExpression(absl::StrCat("labels[", i, "]"), expressions[i]));
  }
  return status;
}

template <class Request>
absl::Status CheckPage(const Request& request) {
  if (request.page_size() > kMaxPageSize) {
    return absl::InvalidArgumentError(
        absl::StrCat("page_size: want 0 to ", kMaxPageSize, ", got ", request.page_size()));
  }
  return CheckConsistency(request.consistency());
}

template <class Request>
scheduler::PageRequest ToPage(const Request& request) {
  return {.page_token = request.page_token(),
          .page_size = ToPageSize(request),
          .enough_bytes = kEnoughBytes};
}

template <class Request, class Response>
void FillIn(const scheduler::PageEnd& end, const Request& request, Response* response) {
  response->set_next_page_token(end.next_page_token);
  response->set_applied_index(end.applied_index.value);
  response->set_consistency(request.consistency());
}

void SetManifest(const LabelMap& labels, auto& object) {
  if (const auto owner = labels.find(scheduler::kOwnerLabel); owner != labels.end())
    object.set_manifest(owner->second);
}

// A second read, so a status can be slightly newer than the rest of its page.
void AddStatuses(const scheduler::PlacementStateMachine& machine, auto& page) {
  machine.Read([&](const scheduler::ClusterState& state, raft::LogIndex) {
    for (auto& item : page) AddStatus(state, item);
  });
}

}  // namespace

absl::Status CheckIfNamed(absl::string_view field, absl::string_view name) {
  if (name.empty()) return absl::OkStatus();
  return scheduler::ValidateName({.field = field, .value = name});
}

absl::Status CheckConsistency(v1::Consistency consistency) {
  if (v1::Consistency_IsValid(consistency)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "consistency: want CONSISTENCY_LINEARIZABLE (", v1::CONSISTENCY_LINEARIZABLE,
      ") or CONSISTENCY_STALE (", v1::CONSISTENCY_STALE, "), got ", static_cast<int>(consistency)));
}

void FillIn(const scheduler::VmDetails& vm, v1::Vm* message) {
  message->set_vm_id(static_cast<uint64_t>(vm.id));
  CopyName(vm.name.view(), message->mutable_name());
  ToMessage(vm.resources, message->mutable_resources());
  message->set_node_id(static_cast<uint32_t>(vm.node));
  CopyName(vm.node_name.view(), message->mutable_node_name());
  SetCellsAndGpus(vm, *message);
  message->set_version(scheduler::VmVersion(vm.id, vm.resources, vm.needs, vm.labels));
  if (!vm.tenant.view().empty()) CopyName(vm.tenant.view(), message->mutable_tenant());
  if (!vm.needs.empty()) {
    const absl::StatusOr<scheduler::VmNeeds> needs = scheduler::DecodeNeeds(vm.needs);
    if (needs.ok()) ToMessage(*needs, message->mutable_needs());
  }
  if (!vm.labels.empty()) {
    const auto labels = scheduler::DecodeLabels(vm.labels);
    if (labels.ok()) ToMessage(*labels, message->mutable_labels());
    SetManifest(message->labels(), *message);
  }
}

void FillIn(const scheduler::NodeDetails& node, v1::Node* message) {
  message->set_node_id(static_cast<uint32_t>(node.id));
  CopyName(node.name.view(), message->mutable_name());
  ToMessage(node.capacity, message->mutable_capacity());
  ToMessage(node.used, message->mutable_used());
  message->set_vms(node.vms);
  message->set_version(scheduler::NodeVersion(node.id, node.capacity, node.traits));
  FillIn(node.usage, message);
  if (node.traits.empty()) return;
  scheduler::NodeSpec spec = {.name = std::string(node.name.view()), .capacity = node.capacity};
  if (scheduler::DecodeTraits(node.traits, spec).ok()) ToMessage(spec, message->mutable_traits());
  SetManifest(message->traits().labels(), *message);
}

absl::Status CheckRead(const v1::GetVmRequest& request) {
  absl::Status valid = scheduler::ValidateName({.field = "name", .value = request.name()});
  valid.Update(CheckIfNamed("tenant", request.tenant()));
  return valid.ok() ? CheckConsistency(request.consistency()) : valid;
}

absl::Status CheckRead(const v1::ListVmsRequest& request) {
  absl::Status valid = CheckPage(request);
  valid.Update(CheckIfNamed("tenant", request.tenant()));
  valid.Update(CheckIfNamed("node", request.node()));
  valid.Update(CheckExpressions(ToExpressions(request.labels())));
  return valid;
}

absl::Status CheckRead(const v1::ListNodesRequest& request) {
  absl::Status valid = CheckPage(request);
  valid.Update(CheckExpressions(ToExpressions(request.labels())));
  return valid;
}

absl::Status CheckRead(const v1::ListGroupsRequest& request) {
  absl::Status valid = CheckPage(request);
  valid.Update(CheckIfNamed("tenant", request.tenant()));
  return valid;
}

absl::Status CheckRead(const v1::ListViolationsRequest& request) {
  absl::Status valid = CheckPage(request);
  valid.Update(CheckIfNamed("tenant", request.tenant()));
  valid.Update(CheckIfNamed("group", request.group()));
  return valid;
}

absl::Status CheckRead(const v1::GetTenantRequest& request) {
  absl::Status valid = CheckIfNamed("tenant", request.tenant());
  valid.Update(CheckConsistency(request.consistency()));
  return valid;
}

absl::Status CheckRead(const v1::GetNodeRequest& request) {
  absl::Status valid = scheduler::ValidateName({.field = "name", .value = request.name()});
  valid.Update(CheckConsistency(request.consistency()));
  return valid;
}

absl::Status CheckRead(const v1::GetFeatureLevelRequest& request) {
  return CheckConsistency(request.consistency());
}

absl::Status CheckRead(const v1::ListTenantsRequest& request) { return CheckPage(request); }

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::GetVmRequest& request, v1::GetVmResponse* response) {
  const bool exists = state.Read([&](const scheduler::ClusterState& now, raft::LogIndex applied) {
    const scheduler::VmKey key(scheduler::TenantKey(request.tenant()), request.name());
    response->set_applied_index(applied.value);
    if (const auto vm = scheduler::DescribeVm(now, key)) {
      FillIn(*vm, response->mutable_vm());
      AddStatus(now, *response->mutable_vm());
      AddDetails(now, *response->mutable_vm());
      return true;
    }
    if (!request.include_pending()) return false;
    const std::optional<v1::Vm> pending = FindPendingVm(now, key);
    if (pending) *response->mutable_vm() = *pending;
    return pending.has_value();
  });
  if (!exists) {
    return ToGrpcStatus(absl::NotFoundError(absl::StrCat("VM \"", request.name(), "\" not found")));
  }
  response->set_consistency(request.consistency());
  return grpc::Status();  // grpc::Status::OK would be copied, strings and all
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::ListVmsRequest& request, v1::ListVmsResponse* response) {
  const auto add = [response](const scheduler::VmDetails& vm) { FillIn(vm, response->add_vms()); };
  const std::vector<scheduler::LabelExpression> labels = ToExpressions(request.labels());
  scheduler::VmFilter filter = {.node = request.node(), .labels = labels};
  if (request.has_tenant()) filter.tenant = scheduler::TenantKey(request.tenant());
  FillIn(state.ListVms(ToPage(request), add, filter), request, response);
  AddStatuses(state, *response->mutable_vms());
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::ListNodesRequest& request, v1::ListNodesResponse* response) {
  const auto add = [response](const scheduler::NodeDetails& node) {
    FillIn(node, response->add_nodes());
  };
  FillIn(state.ListNodes(ToPage(request), add, ToExpressions(request.labels())), request, response);
  AddStatuses(state, *response->mutable_nodes());
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::GetNodeRequest& request, v1::GetNodeResponse* response) {
  ReadState(state, request, *response, [&](const scheduler::ClusterState& now) {
    const auto node = DescribeNode(now, request.name());
    if (!node) return;
    FillIn(*node, response->mutable_node());
    AddStatus(now, *response->mutable_node());
    AddDetails(now, *response->mutable_node());
  });
  if (!response->has_node()) {
    return ToGrpcStatus(
        absl::NotFoundError(absl::StrCat("node \"", request.name(), "\" not found")));
  }
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::GetFeatureLevelRequest& request,
                        v1::GetFeatureLevelResponse* response) {
  return ReadState(state, request, *response, [&](const scheduler::ClusterState&) {
    response->set_feature_level(state.level());
  });
}

}  // namespace blixard::rpc
