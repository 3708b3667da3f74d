#include "scheduler/replicated/leader/sandbox.h"

#include <algorithm>
#include <deque>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "memory_optimization/arena.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/editor/move_blocker.h"
#include "scheduler/replicated/lifecycle/editor/state_reader.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"

namespace blixard::scheduler {
namespace {

// The groups whose budgets would hold back a plan's steps for good.
std::set<GroupTable::GroupId> FindExhaustedBudgets(const lifecycle::Editor& editor) {
  const PlannedState& state = editor.state();
  std::set<GroupTable::GroupId> exhausted;
  for (const auto& [policy, id] : state.lifecycle().index().policies) {
    if (policy.first != stored::Policy::GROUP) continue;
    const absl::StatusOr<GroupTable::GroupId> group = state.ledger().groups().Find(policy.second);
    if (group.ok() && lifecycle::IsBudgetExhausted(editor, *group)) exhausted.insert(*group);
  }
  return exhausted;
}

}  // namespace

struct Sandbox::Parts {
  explicit Parts(const PlacementPlanner& planner)
      : state(planner.applied(), planner.planned().options()) {}

  // VMs with the same constraints and labels share all but the name.
  void Identify(const Vm& vm, Claim& claim) {
    if (!state.has_plugins()) return;
    const VmIdentity*& like = shared[{vm.texts.needs, vm.texts.labels}];
    if (like == nullptr) {
      std::string labels;
      frozen->texts.Read(vm.texts.labels, labels);
      state.Identify(arena, "", labels, claim);
      like = claim.identity;
    }
    claim.identity =
        &identities.emplace_back(VmIdentity{vm.name.view(), like->labels, like->groups});
  }

  PlannedState state;
  const PlannedState::FrozenVms* frozen = nullptr;
  raft::LogIndex applied_index;
  lifecycle::VmIndexes indexes;
  std::optional<lifecycle::StateReader> reader;
  std::list<lifecycle::RequestBuilder> requests;  // that the claims point into
  // Of the residents. VMs with the same size and constraints share a spec.
  std::map<std::tuple<TextNumber, uint32_t, uint32_t, uint32_t>, VmNeeds> specs;
  std::map<TextNumber, std::string> tenants;
  absl::flat_hash_map<uint64_t, uint32_t> slots;  // by VM ID
  memory::Arena arena{{.name = "identities"}};
  std::map<std::pair<TextNumber, TextNumber>, const VmIdentity*> shared;  // by needs and labels
  std::deque<VmIdentity> identities;
};

Sandbox::Sandbox(const PlacementPlanner& planner) : parts_(std::make_unique<Parts>(planner)) {
  planner.applied().Read([&](const ClusterState& state, raft::LogIndex applied) {
    parts_->state.CopyFrom(state, applied);
    parts_->frozen = &parts_->state.FreezeVms(state);
    parts_->applied_index = applied;
  });
  planner.CopyPolicyStateTo(parts_->state);
}

Sandbox::~Sandbox() = default;

raft::LogIndex Sandbox::applied_index() const { return parts_->applied_index; }

const PlannedState& Sandbox::state() const { return parts_->state; }

PlannedState& Sandbox::mutable_state() { return parts_->state; }

Engine& Sandbox::engine() { return parts_->state.engine(); }

std::optional<Prediction> Sandbox::DryRun(const Request& request,
                                          absl::FunctionRef<bool()> is_cancelled) {
  std::optional<Prediction> prediction =
      Predict(parts_->state, parts_->indexes, request, is_cancelled);
  parts_->state.ForgetRolledBackVms();
  return prediction;
}

std::vector<ResidentVm> Sandbox::ListResidents(Purpose purpose) {
  Ledger& ledger = parts_->state.ledger();
  if (!parts_->reader) parts_->reader.emplace(parts_->state);
  const lifecycle::Editor& editor = parts_->reader->editor();
  const lifecycle::MoveRules rules = {.reason = purpose == Purpose::kRebalance
                                                    ? PlacementReason::kRebalance
                                                    : PlacementReason::kRecovery,
                                      .stage = lifecycle::MoveRules::Stage::kForecast};
  if (purpose == Purpose::kRebalance) {
    UpdateHeldRoom(editor, lifecycle::Tier::kRebalance);
    AwaitLoadSummary(parts_->state);
  }
  lifecycle::RequestBuilder& requests = parts_->requests.emplace_back(
      editor, lifecycle::PlacementPurpose{.move = rules,
                                          .ignores_held_room = purpose != Purpose::kRebalance});
  const std::set<GroupTable::GroupId> exhausted = purpose == Purpose::kRebalance
                                                      ? FindExhaustedBudgets(editor)
                                                      : std::set<GroupTable::GroupId>();
  const VmTable& vms = parts_->frozen->vms;
  const SharedTexts& all_texts = parts_->frozen->texts;
  std::vector<ResidentVm> residents;
  residents.reserve(vms.size());
  std::string text;
  for (uint32_t slot = vms.NextTaken(0); slot != VmTable::kNoSlot; slot = vms.NextTaken(slot + 1)) {
    const auto& [placement, texts, name] = vms.at(slot);
    const auto id = static_cast<uint64_t>(placement.id);
    const Resources& size = placement.resources;
    const auto [spec, is_new] =
        parts_->specs.try_emplace({texts.needs, size.vcpu_milli, size.memory_mib, size.disk_gib});
    if (is_new) {
      all_texts.Read(texts.needs, text);
      spec->second = StoredNeeds(size, text);
    }
    const auto [tenant, is_first] = parts_->tenants.try_emplace(texts.tenant);
    if (is_first) all_texts.Read(texts.tenant, tenant->second);
    parts_->slots[id] = slot;
    const stored::VmRecord& record = parts_->state.lifecycle().vm(id);
    Claim claim = ledger
                      .Resolve({.vm = spec->second.vm,
                                .tenant = tenant->second,
                                .groups = spec->second.groups,
                                .until = placement.until})
                      .value();
    parts_->Identify(vms.at(slot), claim);
    const bool is_held_by_budget =
        !lifecycle::IsAtRest(record) &&
        std::ranges::any_of(GroupsOf(claim), [&](auto group) { return exhausted.contains(group); });
    // Its step would be skipped, and the balancer would plan it again in every round.
    const bool has_stray_copy = purpose == Purpose::kRebalance &&
                                lifecycle::FindStrayCopy(parts_->state.lifecycle(), id) != kNoNode;
    const lifecycle::VmRef vm = {
        .spec = claim.vm, .record = &record, .id = id, .node = placement.node};
    residents.push_back({.id = id,
                         .claim = requests.Build(parts_->arena, claim, vm),
                         .holding = placement.holding(),
                         .priority = record.options().priority(),
                         .is_movable = !is_held_by_budget &&
                                       !FindMoveBlocker(parts_->state, vm, rules) &&
                                       !has_stray_copy,
                         .previous_node = NodeId{record.rebalanced_from()},
                         .is_stopped = !lifecycle::ShouldRun(record)});
    // A dead host sends no samples, and an election or a late fence loses those that it has sent.
    if (purpose == Purpose::kFailover) residents.back().claim.load[1] = 0;
  }
  return residents;
}

VmKey Sandbox::KeyOf(uint64_t resident) const {
  const Vm& vm = parts_->frozen->vms.at(parts_->slots.at(resident));
  return {parts_->tenants.at(vm.texts.tenant), vm.name.view()};
}

void AwaitLoadSummary(PlannedState& state) {
  const stored::Settings& settings = state.lifecycle().settings();
  std::shared_ptr<const LoadSummary>& load = state.engine().policy_state.load;
  if (load != nullptr || !settings.load_aware_placement()) return;
  load = std::make_shared<LoadSummary>(
      LoadSummary{.threshold = static_cast<float>(settings.load_threshold_percent()) / 100,
                  .has_samples = false,
                  .expects_memory_samples = true,
                  .awaits_samples = true});
}

stored::LifecycleRequest::Plan ToPlan(absl::Span<const Move> moves) {
  stored::LifecycleRequest::Plan plan;
  for (const Move& move : moves) {
    stored::PlannedMove& planned = *plan.add_moves();
    planned.set_vm(move.vm);
    planned.set_source(static_cast<uint32_t>(move.from.node));
    planned.set_target(static_cast<uint32_t>(move.to.node));
    planned.set_cells(move.to.cells);
    planned.set_gpus(move.to.devices);
    planned.set_with_previous(move.with_previous);
  }
  return plan;
}

}  // namespace blixard::scheduler
