#include "rpc/service/placement_answers.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "scheduler/core/groups.h"
#include "scheduler/core/labels.h"
#include "scheduler/core/names.h"
#include "scheduler/core/node_spec.h"
#include "scheduler/core/tenants.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/vm_key.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kDefaultPageSize = 1000;
constexpr uint32_t kMaxPageSize = 10'000;
// Clients take messages of 4 MiB.
constexpr uint64_t kEnoughBytes = uint64_t{1} << 20;

// Into the string that is there: set_name would make one more.
void CopyName(absl::string_view name, std::string* into) { into->assign(name.data(), name.size()); }

void FillIn(const scheduler::NodeDetails& node, v1::Node* message) {
  message->set_node_id(static_cast<uint32_t>(node.id));
  CopyName(node.name.view(), message->mutable_name());
  ToMessage(node.capacity, message->mutable_capacity());
  ToMessage(node.used, message->mutable_used());
  message->set_vms(node.vms);
  if (node.traits.empty()) return;
  scheduler::NodeSpec spec = {.name = std::string(node.name.view()), .capacity = node.capacity};
  if (scheduler::DecodeTraits(node.traits, spec).ok()) ToMessage(spec, message->mutable_traits());
}

absl::Status CheckExpressions(const std::vector<scheduler::LabelExpression>& expressions) {
  absl::Status status;
  for (size_t i = 0; i < expressions.size(); ++i) {
    status.Update(scheduler::ValidateExpression(absl::StrCat("labels[", i, "]"), expressions[i]));
  }
  return status;
}

absl::Status CheckIfNamed(absl::string_view field, absl::string_view name) {
  if (name.empty()) return absl::OkStatus();
  return scheduler::ValidateName({.field = field, .value = name});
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
uint32_t ToPageSize(const Request& request) {
  return request.page_size() == 0 ? kDefaultPageSize : request.page_size();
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

// A page of what has names, in their order: `visit(add)` calls `add(name, item)` for all.
template <class Item, class Request, class Visit, class Show>
bool FillInByName(const Request& request, const Visit& visit, const Show& show) {
  struct Named {
    absl::string_view name;
    const Item* item;
  };
  std::vector<Named> later;
  visit([&](absl::string_view name, const Item& item) {
    if (name > absl::string_view(request.after())) later.push_back({.name = name, .item = &item});
  });
  const size_t size = std::min<size_t>(ToPageSize(request), later.size());
  std::partial_sort(later.begin(), later.begin() + static_cast<std::ptrdiff_t>(size), later.end(),
                    [](const Named& left, const Named& right) { return left.name < right.name; });
  for (size_t i = 0; i < size; ++i) show(later[i].name, *later[i].item);
  return size < later.size();
}

}  // namespace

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
  if (!vm.tenant.view().empty()) CopyName(vm.tenant.view(), message->mutable_tenant());
  if (!vm.needs.empty()) {
    const absl::StatusOr<scheduler::VmNeeds> needs = scheduler::DecodeNeeds(vm.needs);
    if (needs.ok()) ToMessage(*needs, message->mutable_needs());
  }
  if (!vm.labels.empty()) {
    const auto labels = scheduler::DecodeLabels(vm.labels);
    if (labels.ok()) ToMessage(*labels, message->mutable_labels());
  }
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

absl::Status CheckRead(const v1::ListGroupsRequest& request) { return CheckPage(request); }

absl::Status CheckRead(const v1::ListTenantsRequest& request) { return CheckPage(request); }

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::GetVmRequest& request, v1::GetVmResponse* response) {
  const scheduler::VmReading reading =
      state.FindVm({scheduler::TenantKey(request.tenant()), request.name()});
  if (!reading.vm.has_value()) {
    return ToGrpcStatus(absl::NotFoundError(absl::StrCat("VM \"", request.name(), "\" not found")));
  }
  FillIn(*reading.vm, response->mutable_vm());
  response->set_applied_index(reading.applied_index.value);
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
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::ListNodesRequest& request, v1::ListNodesResponse* response) {
  const auto add = [response](const scheduler::NodeDetails& node) {
    FillIn(node, response->add_nodes());
  };
  FillIn(state.ListNodes(ToPage(request), add, ToExpressions(request.labels())), request, response);
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::ListGroupsRequest& request, v1::ListGroupsResponse* response) {
  state.Read([&](const scheduler::ClusterState& now, raft::LogIndex applied) {
    const auto visit = [&](const auto& add) {
      for (const auto& [key, rules] : now.definitions()) {
        if (key.kind == scheduler::DefinitionKind::kGroup) add(key.name, rules);
      }
    };
    const scheduler::GroupTable& groups = now.ledger().groups();
    const auto show = [&](absl::string_view name, const std::string& rules) {
      v1::Group& group = *response->add_groups();
      CopyName(name, group.mutable_name());
      const auto decoded = scheduler::DecodeRules(rules);
      for (const scheduler::GroupRule& rule : decoded.value()) {
        ToMessage(rule, group.add_rules());
      }
      group.set_members(groups.members(groups.Find(name).value()));
    };
    response->set_more(FillInByName<std::string>(request, visit, show));
    response->set_applied_index(applied.value);
  });
  response->set_consistency(request.consistency());
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state,
                        const v1::ListTenantsRequest& request, v1::ListTenantsResponse* response) {
  using Tenant = scheduler::TenantTable::Tenant;
  state.Read([&](const scheduler::ClusterState& now, raft::LogIndex applied) {
    const auto visit = [&](const auto& add) {
      now.ledger().tenants().ForEach([&](const Tenant& tenant) { add(tenant.name, tenant); });
    };
    const auto show = [&](absl::string_view name, const Tenant& tenant) {
      v1::Tenant& shown = *response->add_tenants();
      CopyName(name, shown.mutable_name());
      ToMessage(tenant.quota.amounts, tenant.quota.others, shown.mutable_quota());
      ToMessage(tenant.used, tenant.others_used, shown.mutable_used());
    };
    response->set_more(FillInByName<Tenant>(request, visit, show));
    response->set_applied_index(applied.value);
  });
  response->set_consistency(request.consistency());
  return grpc::Status();
}

}  // namespace blixard::rpc
