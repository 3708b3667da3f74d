#include "scheduler/replicated/planned_state.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "scheduler/replicated/shown_node.h"
#include "scheduler/replicated/spec_codec.h"

namespace blixard::scheduler {
namespace {

// No node has this registration, so replicas of every version apply the decision as kConflict:
// nothing changes, and the client is told to ask again.
constexpr VmDecision kDeferred = {.node = NodeId{1}, .registration = kNoRegistration};

}  // namespace

PlannedState::PlannedState(const PlacementStateMachine& applied, std::vector<CustomScore> scores)
    : applied_(applied),
      limits_(
          applied.Read([](const ClusterState& state, raft::LogIndex) { return state.limits(); })),
      scores_(std::move(scores)) {
  scheduler_.emplace();
}

void PlannedState::CopyApplied() {
  Clear();
  applied_.Read([this](const ClusterState& state, raft::LogIndex applied) {
    index_ = applied;
    scheduler_.emplace(state.ledger(), applied.value + 1);
    vm_count_ = state.vm_count();
    next_vm_id_ = state.next_vm_id();
    if (!state.raised()) next_position_ = state.requests()->next_position();
  });
  for (const CustomScore& score : scores_) scheduler_->AddScore(score);
  LookAtRequests();
}

raft::LogIndex PlannedState::LookAtRequests() {
  return applied_.Read([this](const ClusterState& state, raft::LogIndex applied) {
    raised_ = state.raised();
    last_known_by_row_ = state.last_known_by_row();
    if (!raised_) return applied;
    const raft::RememberedRequests& remembered = *state.remembered();
    AdvanceTo(remembered.now());
    remembered_ = remembered.size();
    return applied;
  });
}

void PlannedState::BeginEntry(raft::LogIndex index) {
  CHECK_LT(index_, index);
  index_ = index;
  const raft::LogIndex applied = LookAtRequests();
  vms_.ForgetThrough(applied);
  requests_.ForgetThrough(applied);
}

bool PlannedState::HasRoom(size_t max_remembered) const {
  if (remembered_ + requests_.size() < max_remembered) return true;
  return applied_.Read([this](const ClusterState& state, raft::LogIndex) {
    return state.remembered()->HasOver(time_);
  });
}

void PlannedState::Clear() {
  vms_.Clear();
  requests_.Clear();
  scheduler_.emplace();
  time_ = {};
}

const PlannedState::PlannedRequest* PlannedState::FindInflight(const RequestId& id) const {
  return requests_.Find(HashRequestId(id), [&](const RequestId& other) { return other == id; });
}

std::optional<Outcome> PlannedState::Recall(const Command& command) const {
  if (!raised_) return FindInTable(command.request_id);
  return RecallOutcome(command, FindClient(command.request_id.client_id),
                       FindKnown(command.request_id));
}

std::optional<Outcome> PlannedState::FindOutcome(const RequestId& id) const {
  if (!raised_) return FindInTable(id);
  const std::optional<KnownRequest> known = FindKnown(id);
  return known ? std::optional(known->outcome) : std::nullopt;
}

std::optional<KnownRequest> PlannedState::FindKnown(const RequestId& id) const {
  if (const PlannedRequest* inflight = FindInflight(id)) {
    return inflight->keep.IsOver(time_) ? std::nullopt : std::optional(inflight->known);
  }
  return applied_.Read([&](const ClusterState& state, raft::LogIndex) {
    const raft::RememberedRequests& remembered = *state.remembered();
    const raft::RememberedRequests::Row row = remembered.Find(ToRaft(id), time_);
    return row == raft::RememberedRequests::kNoRow ? std::nullopt
                                                   : std::optional(ReadKnown(remembered, row));
  });
}

std::optional<raft::ClientNote> PlannedState::FindClient(uint64_t client_id) const {
  if (const PlannedRequest* inflight = FindInflight({.client_id = client_id, .sequence = 0})) {
    return inflight->client.keep.IsOver(time_) ? std::nullopt : std::optional(inflight->client);
  }
  return applied_.Read([&](const ClusterState& state, raft::LogIndex) {
    return state.remembered()->FindClient(raft::ClientId{client_id}, time_);
  });
}

std::optional<Outcome> PlannedState::FindInTable(const RequestId& id) const {
  if (const PlannedRequest* inflight = FindInflight(id)) {
    return IsForgotten(inflight->position) ? std::nullopt : std::optional(inflight->known.outcome);
  }
  return applied_.Read([&](const ClusterState& state, raft::LogIndex) -> std::optional<Outcome> {
    if (state.raised()) return state.FindOutcome(id);  // since this entry was begun
    const RecordedRequest* found = state.requests()->Find(id);
    if (found == nullptr || IsForgotten(found->position)) return std::nullopt;
    return found->outcome;
  });
}

uint32_t PlannedState::HashOf(const VmKey& key) {
  return HashName(key.name) ^ (key.tenant.empty() ? 0 : HashName(key.tenant) * 31);
}

std::optional<KnownVm> PlannedState::FindVm(const VmKey& key) const {
  const std::optional<KnownVm>* inflight = vms_.Find(HashOf(key), [&](const VmName& other) {
    return other.name.view() == key.name && other.tenant.view() == key.tenant;
  });
  if (inflight != nullptr) return *inflight;
  std::optional<KnownVm> vm = applied_.Read([&](const ClusterState& state, raft::LogIndex) {
    std::optional<KnownVm> applied = state.FindVm(key);
    text_.clear();
    if (applied && applied->needs_text != 0) state.texts().Read(applied->needs_text, text_);
    return applied;
  });
  if (vm && !text_.empty()) vm->needs = known_needs_.Find(text_);
  return vm;
}

void PlannedState::SetVm(const VmKey& key, const std::optional<KnownVm>& vm) {
  vms_.Set(index_, HashOf(key), {.tenant = InlineName(key.tenant), .name = InlineName(key.name)},
           vm);
}

VmDecision PlannedState::DecisionOn(const Command& /*command*/, size_t position, const NewVm& vm,
                                    const Claim& claim) {
  const Fleet& fleet = ledger().fleet();
  VmDecision decision;
  if (vm.runs) {
    decision.node = fleet.Find(vm.node);
  } else if (has_searched_ && budget_ != nullptr && budget_->IsExhausted()) {
    VmDecisions::Set(position, kDeferred, decisions_);
    return kDeferred;
  } else {
    has_searched_ = true;
    const absl::StatusOr<Scheduler::Choice> choice = scheduler_->Find(claim, vm.node);
    if (choice.ok()) decision.node = choice->node;
    const auto& reasons = choice.ok() ? choice->refusal.reasons : Refusal().reasons;
    const auto most = std::max_element(reasons.begin(), reasons.end());
    if (*most > 0) decision.misfit = static_cast<Misfit>(most - reasons.begin());
    if (decision.node == kNoNode && ReasonsOf({}).nodes == 0 && choice.ok()) {
      VmDecisions::SetReasons({.nodes = choice->refusal.nodes,
                               .reasons = reasons,
                               .nearest = ShownNode(*this, choice->refusal.nearest)},
                              decisions_);
    }
  }
  if (decision.node != kNoNode) decision.registration = fleet.registration(decision.node);
  VmDecisions::Set(position, decision, decisions_);
  return decision;
}

NodeId PlannedState::AddNode(absl::string_view name, const Resources& capacity) {
  const absl::StatusOr<NodeId> node =
      AddNode(NodeSpec{.name = std::string(name), .capacity = capacity});
  CHECK(node.ok()) << node.status();
  return *node;
}

void PlannedState::RemoveNode(NodeId node) {
  const absl::Status status = scheduler_->RemoveNode(node);
  CHECK(status.ok()) << status;
}

absl::Status PlannedState::SetGroup(absl::string_view name, absl::string_view rules) {
  if (rules.empty()) return scheduler_->RemoveGroup(name);
  absl::StatusOr<std::vector<GroupRule>> decoded = DecodeRules(rules);
  return decoded.ok() ? scheduler_->DefineGroup(name, *std::move(decoded)) : decoded.status();
}

absl::Status PlannedState::SetQuota(absl::string_view tenant, absl::string_view quota) {
  absl::StatusOr<TenantQuota> decoded = DecodeQuota(quota);
  return decoded.ok() ? scheduler_->SetQuota(tenant, *std::move(decoded)) : decoded.status();
}

void PlannedState::PutVm(const VmKey& key, const Claim& claim, const NewVm& vm,
                         VmPlacement placement) {
  CHECK_EQ(placement.id, next_vm_id_);
  Ledger& ledger = scheduler_->ledger();
  const Holding holding =
      vm.runs ? ledger.Adopt(claim, placement.node) : ledger.Enter(claim, placement.node);
  placement.devices = holding.devices;
  placement.cells = holding.cells;
  SetVm(key, KnownVm{placement, 0, known_needs_.Find(vm.needs)});
  next_vm_id_ = VmId{static_cast<uint64_t>(next_vm_id_) + 1};
  ++vm_count_;
}

void PlannedState::EraseVm(const VmKey& key, const Claim& claim, const VmPlacement& placement) {
  CHECK_GT(vm_count_, 0u);
  scheduler_->ledger().Leave(claim, placement.holding());
  SetVm(key, std::nullopt);
  --vm_count_;
}

Ledger::Changed PlannedState::ResizeVm(const VmKey& key, const Claim& from, const Claim& to,
                                       const NewVm& vm) {
  KnownVm resized = *FindVm(key);
  const Ledger::Changed changed = scheduler_->ledger().Change(from, resized.holding(), to);
  if (!changed.ok()) return changed;
  resized.resources = vm.resources;
  resized.devices = changed.holding.devices;
  resized.cells = changed.holding.cells;
  resized.needs = known_needs_.Find(vm.needs);
  SetVm(key, resized);
  return changed;
}

void PlannedState::CreateVm(const VmKey& key, const VmPlacement& placement) {
  const CountedVm counted(placement.resources, nullptr);
  const absl::StatusOr<Claim> claim = Resolve(counted.At({.tenant = key.tenant}));
  CHECK(claim.ok()) << claim.status();
  PutVm(key, *claim, {}, placement);
}

void PlannedState::Record(const Command& command, const Outcome& outcome,
                          absl::string_view /*details*/) {
  const RequestId& id = command.request_id;
  if (command.terms.repeat_seconds > 0) {
    const RequestId client = {.client_id = id.client_id, .sequence = 0};
    const raft::ClientNote note =
        raft::ClientNote::After(FindClient(id.client_id), command.terms, time_);
    requests_.Set(index_, HashRequestId(client), client, {.client = note});
  }
  const PlannedRequest request = {
      .position = next_position_++,
      .known = {.fingerprint = FingerprintOf(command), .outcome = outcome},
      .keep = raft::KeepingTime::From(time_, command.terms)};
  requests_.Set(index_, HashRequestId(id), id, request);
}

bool PlannedState::IsForgotten(uint64_t position) const {
  return position + limits_.remembered_requests < next_position_;
}

}  // namespace blixard::scheduler
