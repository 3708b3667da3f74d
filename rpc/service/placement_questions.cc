#include "rpc/service/placement_questions.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/model/policies.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/what_if.h"
#include "scheduler/replicated/planned/group_binding.h"
#include "scheduler/replicated/planned/planned_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/shown_node.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

using scheduler::NodeId;
using scheduler::WhatIf;

constexpr uint32_t kMaxBest = 100;
constexpr uint32_t kMaxVerdicts = 10'000;
constexpr uint32_t kMaxCounted = 100'000;
constexpr int kMaxNewNodes = 1000;

absl::Status WantAtMost(absl::string_view field, uint64_t most, uint64_t got) {
  if (got <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(field, ": want at most ", most, ", got ", got));
}

absl::Status CheckNeeds(const v1::NewVm& vm) {
  absl::Status status = scheduler::ValidateNeeds(ToNeeds(vm.resources(), vm.needs()));
  status.Update(scheduler::ValidateLabels("labels", ToLabels(vm.labels())));
  return status;
}

// Those of the request, if it describes the VM and has any.
std::string LabelsOf(const v1::NewVm& vm, const std::string& stored = "") {
  if (!vm.has_resources() || vm.labels().empty()) return stored;
  std::string labels;
  scheduler::EncodeLabels(ToLabels(vm.labels()), labels);
  return labels;
}

grpc::Status PluginStatus(const scheduler::PluginWatch& plugins) {
  if (!plugins.has_failed()) return grpc::Status::OK;
  return WithReason(ToGrpcStatus(plugins.status()), "PLUGIN_FAILED");
}

scheduler::NodeSpec ToNode(const v1::NewNode& node) {
  scheduler::NodeSpec spec = {.name = node.name(), .capacity = ToResources(node.capacity())};
  TakeTraits(node.traits(), spec);
  return spec;
}

// The claim points to `needs`.
absl::StatusOr<scheduler::VmToPlace> Resolve(WhatIf& tried, WhatIf::Subject subject,
                                             const scheduler::VmKey& key, absl::string_view labels,
                                             const scheduler::VmNeeds& needs,
                                             const std::string& node) {
  if (node.empty() && needs.vm.policy == scheduler::kManualPolicy) {
    return absl::InvalidArgumentError("node: required by the policy \"manual\"");
  }
  const absl::StatusOr<scheduler::Claim> claim = tried.BuildRequest(subject, key, needs, labels);
  if (!claim.ok()) return claim.status();
  return scheduler::VmToPlace{.claim = *claim, .node = tried.state().ledger().fleet().Find(node)};
}

template <class Message>
void NameNode(const scheduler::PlannedState& state, NodeId node, Message& message) {
  message.set_node_id(static_cast<uint32_t>(ShownNode(state, node)));
  message.set_node_name(std::string(state.ledger().fleet().name(node)));
}

// The VM as it was asked for, or as it is there.
scheduler::VmNeeds NeedsOf(const scheduler::PlannedState& state, absl::string_view tenant,
                           const v1::NewVm& vm, const std::optional<scheduler::VmDetails>& there) {
  if (there && !vm.has_resources()) return scheduler::StoredNeeds(there->resources, there->needs);
  scheduler::VmNeeds needs = ToNeeds(vm.resources(), vm.needs());
  BindGroups(state, tenant, needs.groups);
  return needs;
}

struct PendingVm {
  scheduler::VmNeeds needs;
  std::string node;
  std::string labels;
};

std::optional<PendingVm> FindPendingVm(const scheduler::PlannedState& state,
                                       const v1::ExplainVmRequest& request) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const uint64_t id =
      table.FindPending({scheduler::TenantKey(request.tenant()), request.vm().name()});
  for (const scheduler::NewVm& vm : scheduler::ReadBatch(table.submission(id).batch())) {
    if (vm.name == request.vm().name())
      return PendingVm{scheduler::StoredNeeds(scheduler::SizeOf(vm), vm.needs),
                       std::string(vm.node), std::string(vm.labels)};
  }
  return std::nullopt;
}

void ExplainRefusals(const scheduler::Refusal& refusal, const scheduler::PlannedState& tried,
                     v1::ExplainVmResponse* response) {
  response->set_suitable(refusal.reasons[0]);
  FillIn(scheduler::NodeReasons{.nodes = refusal.nodes - refusal.reasons[0],
                                .reasons = refusal.reasons,
                                .nearest = ShownNode(tried, refusal.nearest),
                                .filters = refusal.filters},
         response->mutable_others());
  if (refusal.nearest == scheduler::kNoNode) return;
  response->set_nearest_node(std::string(tried.ledger().fleet().name(refusal.nearest)));
}

void ExplainBest(const scheduler::Explanation& explanation, uint32_t count,
                 const scheduler::PlannedState& tried, v1::ExplainVmResponse* response) {
  for (const auto& [node, score] : explanation.BestNodes(count)) {
    v1::ScoredNode& scored = *response->add_best();
    NameNode(tried, node, scored);
    scored.set_score(score);
    for (const scheduler::ScorePiece& piece :
         explanation.query().ScorePieces(scheduler::Fleet::RowOf(node))) {
      v1::ScorePiece& added = *scored.add_pieces();
      added.set_name(std::string(piece.name));
      added.set_value(piece.value);
    }
  }
}

void ExplainNodes(const scheduler::Query& query, const v1::ExplainVmRequest& request,
                  const scheduler::PlannedState& tried, v1::ExplainVmResponse* response) {
  const scheduler::Fleet& fleet = tried.ledger().fleet();
  NodeId node = fleet.FirstNodeAtOrAfter(
      NodeId{static_cast<uint32_t>(std::min<uint64_t>(request.page_token(), fleet.rows() + 1))});
  for (uint32_t i = 0; i < request.page_size() && node != scheduler::kNoNode; ++i) {
    const scheduler::NodeVerdict verdict = query.Check(node);
    v1::NodeVerdict& added = *response->add_nodes();
    NameNode(tried, node, added);
    added.set_reason(static_cast<v1::Reason>(verdict.misfit));
    added.set_wanted(verdict.wanted);
    added.set_available(verdict.available);
    added.set_filter(verdict.filter);
    node = fleet.FirstNodeAtOrAfter(NodeId{static_cast<uint32_t>(node) + 1});
  }
  if (request.page_size() > 0) response->set_next_page_token(static_cast<uint32_t>(node));
}

// A tenant gets counts but no nodes, and only for a VM that its quota would let it create.
void RedactForTenant(v1::ExplainVmResponse& response) {
  response.clear_nearest_node();
  response.mutable_others()->clear_nearest_node_id();
  if (response.over_quota().empty()) return;
  response.clear_suitable();
  response.clear_others();
}

// Nodes that are there or gone for this question alone.
absl::Status ChangeNodes(const v1::TryVmsRequest& request, scheduler::PlannedState& tried) {
  for (const v1::NewNode& node : request.with_nodes()) {
    absl::Status added = tried.ledger().AddNode(ToNode(node)).status();
    if (!added.ok()) return added;
  }
  const scheduler::Fleet& fleet = tried.ledger().fleet();
  for (const std::string& name : request.without_nodes()) {
    const NodeId id = fleet.Find(name);
    if (id == scheduler::kNoNode) {
      return absl::NotFoundError(absl::StrCat("without_nodes: node \"", name, "\" not found"));
    }
    tried.ledger().SetCordoned(id, true);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckRead(const v1::ExplainVmRequest& request) {
  absl::Status status = CheckIfNamed("tenant", request.tenant());
  const v1::NewVm& vm = request.vm();
  if (!vm.has_resources() || !vm.name().empty()) {
    status.Update(scheduler::ValidateName({.field = "vm.name", .value = vm.name()}));
  }
  if (vm.has_resources()) status.Update(CheckNeeds(vm));
  status.Update(WantAtMost("best", kMaxBest, request.best()));
  status.Update(WantAtMost("page_size", kMaxVerdicts, request.page_size()));
  status.Update(CheckConsistency(request.consistency()));
  return status;
}

absl::Status CheckRead(const v1::TryVmsRequest& request) {
  std::string body;
  scheduler::Request converted;
  absl::Status status = CheckIfNamed("tenant", request.batch().tenant());
  status.Update(Convert(request.batch(), body, converted));
  status.Update(
      WantAtMost("with_nodes", kMaxNewNodes, static_cast<uint64_t>(request.with_nodes().size())));
  for (const v1::NewNode& node : request.with_nodes()) {
    status.Update(CheckTraits(node.traits()));
    status.Update(scheduler::ValidateNode(ToNode(node)));
  }
  status.Update(CheckConsistency(request.consistency()));
  return status;
}

absl::Status CheckRead(const v1::CountVmsRequest& request) {
  absl::Status status = CheckIfNamed("tenant", request.tenant());
  status.Update(CheckNeeds(request.vm()));
  status.Update(WantAtMost("at_most", kMaxCounted, request.at_most()));
  if (request.has_on_nodes_like()) {
    scheduler::NodeSpec node = ToNode(request.on_nodes_like());
    if (node.name.empty()) node.name = "new";
    status.Update(CheckTraits(request.on_nodes_like().traits()));
    status.Update(scheduler::ValidateNode(node));
  }
  status.Update(CheckConsistency(request.consistency()));
  return status;
}

grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::ExplainVmRequest& request, v1::ExplainVmResponse* response) {
  const scheduler::VmKey key(scheduler::TenantKey(request.tenant()), request.vm().name());
  WhatIf tried(planner, key);
  tried.UseReservationsOf(request.tenant());
  scheduler::PlannedState& state = tried.state();
  const std::optional<PendingVm> pending =
      request.vm().has_resources() ? std::nullopt : FindPendingVm(state, request);
  if (!tried.left_out() && !pending && !request.vm().has_resources()) {
    return ToGrpcStatus(absl::NotFoundError(
        absl::StrCat("VM \"", request.vm().name(),
                     "\" not found; specify resources to explain a hypothetical VM")));
  }
  if (tried.left_out()) FillIn(*tried.left_out(), response->mutable_placed());
  const scheduler::VmNeeds needs =
      pending ? pending->needs : NeedsOf(state, request.tenant(), request.vm(), tried.left_out());
  const std::string& wanted_node = pending ? pending->node : request.vm().node();
  const std::string labels =
      pending ? pending->labels : tried.left_out().value_or(scheduler::VmDetails()).labels;
  const auto vm = Resolve(
      tried, request.vm().has_resources() ? WhatIf::Subject::kNew : WhatIf::Subject::kStored, key,
      LabelsOf(request.vm(), labels), needs,
      tried.left_out() ? std::string(tried.left_out()->node_name.view()) : wanted_node);
  if (!vm.ok()) return ToGrpcStatus(vm.status());

  const scheduler::PluginWatch plugins(state.engine().plugins);
  ExplainRefusals(CountReasons(state.engine(), vm->claim), state, response);
  const absl::Status quota = state.ledger().tenants().Check(vm->claim.tenant, needs.vm);
  response->set_over_quota(std::string(quota.message()));
  response->set_applied_index(tried.applied_index().value);
  response->set_consistency(request.consistency());
  if (!call.tenant.empty()) {
    RedactForTenant(*response);
    return PluginStatus(plugins);
  }
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  const scheduler::Explanation explanation(state.engine(), vm->claim,
                                           tried.left_out() ? scheduler::kNoNode : vm->node);
  ExplainBest(explanation, request.best(), state, response);
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  ExplainNodes(explanation.query(), request, state, response);
  return PluginStatus(plugins);
}

// By the planner's own rules, in a plan that never becomes an entry.
grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::TryVmsRequest& request, v1::TryVmsResponse* response) {
  WhatIf tried(planner);
  response->set_applied_index(tried.applied_index().value);
  response->set_consistency(request.consistency());
  if (absl::Status changed = ChangeNodes(request, tried.state()); !changed.ok()) {
    return ToGrpcStatus(changed);
  }
  std::string body;
  scheduler::Request batch;
  if (absl::Status valid = Convert(request.batch(), body, batch); !valid.ok()) {
    return ToGrpcStatus(valid);
  }
  const auto [results, reasons, holdings, search_gave_up, error, code, plugin_error] =
      tried.PlaceVms(batch, [&] { return call.is_cancelled(); });
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  if (code == scheduler::OutcomeCode::kQuota)
    return WithReason({grpc::StatusCode::FAILED_PRECONDITION, error}, "QUOTA");
  if (!error.empty()) return ToGrpcStatus(absl::InvalidArgumentError(error));
  response->set_search_gave_up(search_gave_up);
  response->set_plugin_error(plugin_error);
  for (size_t i = 0; i < results.size(); ++i) {
    const scheduler::VmResult& result = results[i];
    v1::TriedVm& vm = *response->add_vms();
    vm.set_outcome(ToVmOutcome(result.code));
    vm.set_reason(static_cast<v1::Reason>(result.misfit));
    if (result.code != scheduler::OutcomeCode::kOk) continue;
    SetCellsAndGpus(holdings[i], vm);
    vm.set_node_name(std::string(tried.state().ledger().fleet().name(result.node)));
  }
  if (reasons != scheduler::NodeReasons{}) FillIn(reasons, response->mutable_no_fit());
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementPlanner& planner, const CallContext& call,
                        const v1::CountVmsRequest& request, v1::CountVmsResponse* response) {
  constexpr uint32_t kUsual = 1000;
  WhatIf tried(planner);
  tried.UseReservationsOf(request.tenant());
  const uint32_t at_most = request.at_most() == 0 ? kUsual : request.at_most();
  const scheduler::VmNeeds needs =
      NeedsOf(tried.state(), request.tenant(), request.vm(), std::nullopt);
  const auto vm = Resolve(tried, WhatIf::Subject::kNew,
                          {scheduler::TenantKey(request.tenant()), request.vm().name()},
                          LabelsOf(request.vm()), needs, request.vm().node());
  if (!vm.ok()) return ToGrpcStatus(vm.status());
  if (vm->node == scheduler::kNoNode && !request.vm().node().empty()) {
    return ToGrpcStatus(
        absl::NotFoundError(absl::StrCat("node \"", request.vm().node(), "\" not found")));
  }
  const scheduler::PluginWatch plugins(tried.state().engine().plugins);
  const absl::StatusOr<size_t> fit =
      CountPlacements(tried.state().engine(), *vm, at_most, [&] { return call.is_cancelled(); });
  if (plugins.has_failed()) return PluginStatus(plugins);
  if (!fit.ok()) return ToGrpcStatus(fit.status());
  response->set_vms(static_cast<uint32_t>(*fit));
  if (request.has_on_nodes_like()) {
    scheduler::NodeSpec node = ToNode(request.on_nodes_like());
    if (node.name.empty()) node.name = "new";
    const absl::StatusOr<size_t> nodes = scheduler::CountNodesFor(node, needs.vm, at_most);
    if (absl::IsResourceExhausted(nodes.status())) {
      return WithReason({grpc::StatusCode::FAILED_PRECONDITION,
                         absl::StrCat("on_nodes_like: ", nodes.status().message())},
                        "UNSUITABLE");
    }
    if (!nodes.ok()) return ToGrpcStatus(nodes.status());
    response->set_nodes(static_cast<uint32_t>(*nodes));
  }
  response->set_applied_index(tried.applied_index().value);
  response->set_consistency(request.consistency());
  return grpc::Status();
}

}  // namespace blixard::rpc
