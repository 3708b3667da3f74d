#include "rpc/service/placement_questions.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "scheduler/core/demand.h"
#include "scheduler/core/fleet.h"
#include "scheduler/core/names.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/tenants.h"
#include "scheduler/replicated/bodies.h"
#include "scheduler/replicated/command.h"
#include "scheduler/replicated/planned_state.h"
#include "scheduler/replicated/shown_node.h"
#include "scheduler/replicated/spec_codec.h"
#include "scheduler/replicated/vm_batch.h"

namespace blixard::rpc {
namespace {

using scheduler::NodeId;

constexpr uint32_t kMaxBest = 100;
constexpr uint32_t kMaxVerdicts = 10'000;
constexpr uint32_t kMaxCounted = 100'000;
constexpr int kMaxNewNodes = 1000;

absl::Status WantAtMost(absl::string_view field, uint64_t most, uint64_t got) {
  if (got <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(field, ": want at most ", most, ", got ", got));
}

absl::Status CheckTenant(const std::string& tenant) {
  if (tenant.empty()) return absl::OkStatus();
  return scheduler::ValidateName({.field = "tenant", .value = tenant});
}

absl::Status CheckNeeds(const v1::NewVm& vm) {
  return scheduler::ValidateNeeds(ToNeeds(vm.resources(), vm.needs()));
}

scheduler::NodeSpec ToNode(const v1::NewNode& node) {
  scheduler::NodeSpec spec = {.name = node.name(), .capacity = ToResources(node.capacity())};
  TakeTraits(node.traits(), spec);
  return spec;
}

// The state as a scheduler that nobody else uses.
class TriedScheduler {
 public:
  TriedScheduler(const scheduler::PlacementStateMachine& state, absl::string_view tenant,
                 const std::string& vm)
      : tenant_(scheduler::TenantKey(tenant)),
        reading_(state.CopyLedger(vm.empty() ? std::nullopt
                                             : std::optional(scheduler::VmKey(tenant_, vm)))),
        scheduler_(std::move(reading_.copy)) {}

  scheduler::Scheduler& get() { return scheduler_; }
  const std::optional<scheduler::VmDetails>& vm() const { return reading_.vm; }
  uint64_t applied_index() const { return reading_.applied_index.value; }

  scheduler::PlaceRequest ToRequest(const scheduler::VmNeeds& needs, std::string node) const {
    const uint32_t now = static_cast<uint32_t>(reading_.time.value);
    return {.vm = needs.vm,
            .tenant = std::string(tenant_),
            .groups = needs.groups,
            .node = std::move(node),
            .until = needs.lifetime_s == 0 ? 0 : now + needs.lifetime_s};
  }

  // For ShownNode.
  const scheduler::Ledger& ledger() const { return scheduler_.ledger(); }
  scheduler::RegistrationId last_known_by_row() const { return reading_.known_by_row; }

  template <class Message>
  void NameNode(NodeId node, Message* message) const {
    message->set_node_id(static_cast<uint32_t>(ShownNode(*this, node)));
    message->set_node_name(std::string(ledger().fleet().name(node)));
  }

 private:
  const absl::string_view tenant_;
  scheduler::PlacementStateMachine::LedgerReading reading_;
  scheduler::Scheduler scheduler_;
};

// A dry run that searches no more nodes once its call is cancelled.
class CancellablePlan : public scheduler::PlannedState {
 public:
  CancellablePlan(const scheduler::PlacementStateMachine& state, const CallContext& call)
      : PlannedState(state), call_(call) {}

  // Hides the base method for the PlaceVms template.
  scheduler::VmDecision DecisionOn(const scheduler::Command& command, size_t position,
                                   const scheduler::NewVm& vm, const scheduler::Claim& claim) {
    if (call_.is_cancelled()) return {};
    return PlannedState::DecisionOn(command, position, vm, claim);
  }

 private:
  const CallContext& call_;
};

// Places copies of `vm` on a disposable scheduler until one does not fit.
absl::StatusOr<size_t> CountPlacements(scheduler::Scheduler& scheduler,
                                       const scheduler::PlaceRequest& vm, size_t at_most,
                                       const CallContext& call) {
  for (size_t count = 0; count < at_most; ++count) {
    if (call.is_cancelled()) return absl::CancelledError();
    const absl::Status placed = scheduler.Place(vm).status();
    if (absl::IsResourceExhausted(placed)) return count;
    if (!placed.ok()) return placed;
  }
  return at_most;
}

// The VM as it was asked for, or as it is there.
scheduler::VmNeeds NeedsOf(const v1::NewVm& vm, const std::optional<scheduler::VmDetails>& there) {
  if (vm.has_resources() || !there) return ToNeeds(vm.resources(), vm.needs());
  if (there->needs.empty()) return {.vm = {.resources = there->resources}};
  return scheduler::DecodeNeeds(there->needs).value();
}

void ExplainRefusals(const scheduler::Refusal& refusal, const TriedScheduler& tried,
                     v1::ExplainVmResponse* response) {
  response->set_suitable(refusal.reasons[0]);
  FillIn(scheduler::NodeReasons{.nodes = refusal.nodes - refusal.reasons[0],
                                .reasons = refusal.reasons,
                                .nearest = ShownNode(tried, refusal.nearest)},
         response->mutable_others());
  if (refusal.nearest == scheduler::kNoNode) return;
  response->set_nearest_node(std::string(tried.ledger().fleet().name(refusal.nearest)));
}

absl::Status ExplainBest(const scheduler::PlaceRequest& vm, uint32_t count, TriedScheduler& tried,
                         v1::ExplainVmResponse* response) {
  const auto best = tried.get().BestNodes(vm, count);
  if (!best.ok()) return best.status();
  for (const scheduler::Scheduler::NodeScore& node : *best) {
    v1::ScoredNode& scored = *response->add_best();
    tried.NameNode(node.node, &scored);
    scored.set_score(node.score);
    const auto pieces = tried.get().ScorePieces(vm, node.node);
    if (!pieces.ok()) return pieces.status();
    for (const scheduler::ScorePiece& piece : *pieces) {
      v1::ScorePiece& added = *scored.add_pieces();
      added.set_name(std::string(piece.name));
      added.set_value(piece.value);
    }
  }
  return absl::OkStatus();
}

absl::Status ExplainNodes(const scheduler::PlaceRequest& vm, const v1::ExplainVmRequest& request,
                          TriedScheduler& tried, v1::ExplainVmResponse* response) {
  const scheduler::Fleet& fleet = tried.ledger().fleet();
  NodeId node = fleet.FirstNodeAtOrAfter(
      NodeId{static_cast<uint32_t>(std::min<uint64_t>(request.page_token(), fleet.rows() + 1))});
  for (uint32_t i = 0; i < request.page_size() && node != scheduler::kNoNode; ++i) {
    const auto verdict = tried.get().ExplainNode(vm, node);
    if (!verdict.ok()) return verdict.status();
    v1::NodeVerdict& added = *response->add_nodes();
    tried.NameNode(node, &added);
    added.set_reason(static_cast<v1::Reason>(verdict->misfit));
    added.set_wanted(verdict->wanted);
    added.set_available(verdict->available);
    node = fleet.FirstNodeAtOrAfter(NodeId{static_cast<uint32_t>(node) + 1});
  }
  if (request.page_size() > 0) response->set_next_page_token(static_cast<uint32_t>(node));
  return absl::OkStatus();
}

// Nodes that are there or gone for this question alone.
absl::Status ChangeNodes(const v1::TryVmsRequest& request, scheduler::PlannedState& tried) {
  for (const v1::NewNode& node : request.with_nodes()) {
    absl::Status added = tried.AddNode(ToNode(node)).status();
    if (!added.ok()) return added;
  }
  const scheduler::Fleet& fleet = tried.ledger().fleet();
  for (const std::string& name : request.without_nodes()) {
    const NodeId id = fleet.Find(name);
    if (id == scheduler::kNoNode) {
      return absl::NotFoundError(absl::StrCat("without_nodes: node \"", name, "\" not found"));
    }
    scheduler::NodeSpec node = fleet.spec(id);
    node.cordoned = true;
    absl::Status cordoned = tried.UpdateNode(node);
    if (!cordoned.ok()) return cordoned;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckRead(const v1::ExplainVmRequest& request) {
  absl::Status status = CheckTenant(request.tenant());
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
  absl::Status status = CheckTenant(request.batch().tenant());
  status.Update(Convert(request.batch(), body, converted));
  status.Update(
      WantAtMost("with_nodes", kMaxNewNodes, static_cast<uint64_t>(request.with_nodes().size())));
  for (const v1::NewNode& node : request.with_nodes()) {
    status.Update(scheduler::ValidateNode(ToNode(node)));
  }
  status.Update(CheckConsistency(request.consistency()));
  return status;
}

absl::Status CheckRead(const v1::CountVmsRequest& request) {
  absl::Status status = CheckTenant(request.tenant());
  status.Update(CheckNeeds(request.vm()));
  status.Update(WantAtMost("at_most", kMaxCounted, request.at_most()));
  if (request.has_on_nodes_like()) {
    scheduler::NodeSpec node = ToNode(request.on_nodes_like());
    if (node.name.empty()) node.name = "new";
    status.Update(scheduler::ValidateNode(node));
  }
  status.Update(CheckConsistency(request.consistency()));
  return status;
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state, const CallContext& call,
                        const v1::ExplainVmRequest& request, v1::ExplainVmResponse* response) {
  TriedScheduler tried(state, request.tenant(), request.vm().name());
  if (!tried.vm() && !request.vm().has_resources()) {
    return ToGrpcStatus(absl::NotFoundError(
        absl::StrCat("VM \"", request.vm().name(),
                     "\" not found; specify resources to explain a hypothetical VM")));
  }
  if (tried.vm()) FillIn(*tried.vm(), response->mutable_placed());
  const scheduler::VmNeeds needs = NeedsOf(request.vm(), tried.vm());
  const scheduler::PlaceRequest vm = tried.ToRequest(
      needs, tried.vm() ? std::string(tried.vm()->node_name.view()) : request.vm().node());
  const absl::StatusOr<scheduler::Refusal> refusal = tried.get().Explain(vm);
  if (!refusal.ok()) return ToGrpcStatus(refusal.status());
  ExplainRefusals(*refusal, tried, response);
  const auto* const tenant = tried.get().tenants().Find(vm.tenant);
  if (tenant != nullptr) {
    const auto excess = scheduler::TenantTable::FindExcess(*tenant, vm.vm);
    if (excess) {
      response->set_over_quota(
          std::string(scheduler::ExcessStatus(tenant->name, *excess).message()));
    }
  }
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  absl::Status explained = ExplainBest(vm, request.best(), tried, response);
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  explained.Update(ExplainNodes(vm, request, tried, response));
  response->set_applied_index(tried.applied_index());
  response->set_consistency(request.consistency());
  return ToGrpcStatus(explained);
}

// By the planner's own rules, in a plan that never becomes an entry.
grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state, const CallContext& call,
                        const v1::TryVmsRequest& request, v1::TryVmsResponse* response) {
  response->set_applied_index(state.applied_index().value);
  response->set_consistency(request.consistency());
  CancellablePlan tried(state, call);
  tried.CopyApplied();
  tried.BeginEntry({UINT64_MAX});
  if (absl::Status changed = ChangeNodes(request, tried); !changed.ok()) {
    return ToGrpcStatus(changed);
  }
  std::string body;
  scheduler::Request batch;
  if (absl::Status valid = Convert(request.batch(), body, batch); !valid.ok()) {
    return ToGrpcStatus(valid);
  }
  const scheduler::Command command = {
      .op = scheduler::CommandOp::kPlaceVms, .tenant = batch.tenant, .body = batch.body};
  scheduler::BodyScratch scratch;
  tried.BeginBatch(static_cast<size_t>(request.batch().vms().size()));
  PlaceVms(command, tried, scratch);
  if (call.is_cancelled()) return grpc::Status::CANCELLED;
  for (size_t i = 0; i < scratch.results.size(); ++i) {
    const scheduler::VmResult& result = scratch.results[i];
    v1::TriedVm& vm = *response->add_vms();
    vm.set_outcome(ToVmOutcome(result.code));
    vm.set_reason(static_cast<v1::Reason>(result.misfit));
    if (result.code != scheduler::OutcomeCode::kOk) continue;
    const NodeId node = scheduler::VmDecisions::Get(i, tried.decisions()).node;
    vm.set_node_name(std::string(tried.ledger().fleet().name(node)));
  }
  const scheduler::NodeReasons reasons = tried.ReasonsOf(command);
  if (reasons != scheduler::NodeReasons{}) FillIn(reasons, response->mutable_no_fit());
  return grpc::Status();
}

grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state, const CallContext& call,
                        const v1::CountVmsRequest& request, v1::CountVmsResponse* response) {
  constexpr uint32_t kUsual = 1000;
  TriedScheduler tried(state, request.tenant(), "");
  const uint32_t at_most = request.at_most() == 0 ? kUsual : request.at_most();
  const scheduler::PlaceRequest vm =
      tried.ToRequest(ToNeeds(request.vm().resources(), request.vm().needs()), request.vm().node());
  const absl::StatusOr<size_t> fit = CountPlacements(tried.get(), vm, at_most, call);
  if (!fit.ok()) return ToGrpcStatus(fit.status());
  response->set_vms(static_cast<uint32_t>(*fit));
  if (request.has_on_nodes_like()) {
    scheduler::NodeSpec node = ToNode(request.on_nodes_like());
    if (node.name.empty()) node.name = "new";
    const absl::StatusOr<size_t> nodes = scheduler::CountNodesFor(node, vm.vm, at_most);
    if (absl::IsResourceExhausted(nodes.status())) {
      return WithReason({grpc::StatusCode::FAILED_PRECONDITION,
                         absl::StrCat("on_nodes_like: ", nodes.status().message())},
                        "UNSUITABLE");
    }
    if (!nodes.ok()) return ToGrpcStatus(nodes.status());
    response->set_nodes(static_cast<uint32_t>(*nodes));
  }
  response->set_applied_index(tried.applied_index());
  response->set_consistency(request.consistency());
  return grpc::Status();
}

}  // namespace blixard::rpc
