// What commands with a body do to a state: the part of judge.h for nodes with traits, batches of
// VMs, groups and quotas. All or nothing: what is not kOk has changed nothing.
//
// State also offers time, UpdateNode, SetGroup, SetQuota, RelabelVm, MarkChanges and UndoChanges.
// Legacy(state) offers the methods of LegacyMutators.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEGACY_BODIES_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEGACY_BODIES_H_

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/legacy/mutators.h"
#include "scheduler/replicated/store/retried_batch.h"
#include "scheduler/replicated/store/shown_node.h"
#include "scheduler/replicated/store/spec_cache.h"
#include "scheduler/replicated/store/vm_key.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// Whether the node that was decided for is that very one.
inline bool IsStillThere(const VmDecision& decision, const Fleet& fleet) {
  return fleet.Contains(decision.node) &&
         fleet.registration(decision.node) == decision.registration;
}

template <class State>
Outcome AddNode(const Command& command, State& state) {
  NodeSpec node = {.name = std::string(command.name), .capacity = command.resources};
  if (!DecodeTraits(command.body, node).ok()) return {.code = OutcomeCode::kInvalid};
  if (state.ledger().fleet().Find(node.name) != kNoNode) {
    return {.code = OutcomeCode::kAlreadyExists};
  }
  if (!HasRoomForANode(state)) return {.code = OutcomeCode::kLimitReached};
  const absl::StatusOr<NodeId> id = state.AddNode(node);
  if (!id.ok()) return {.code = OutcomeCode::kLimitReached};  // of names of devices and resources
  return {.code = OutcomeCode::kOk, .node_id = ShownNode(state, *id)};
}

template <class State>
Outcome UpdateNode(const Command& command, State& state) {
  const Fleet& fleet = state.ledger().fleet();
  const std::optional<NodeUpdate> update = DecodeNodeUpdate(command.body);
  if (!update) return {.code = OutcomeCode::kInvalid};
  const NodeId id = fleet.Find(command.name);
  if (id == kNoNode) return {.code = OutcomeCode::kNotFound};
  const NodeSpec before = fleet.spec(id);
  NodeSpec node = before;
  if (update->capacity) node.capacity = *update->capacity;
  if (update->traits) {
    node = {.name = node.name, .capacity = node.capacity};
    if (!DecodeTraits(*update->traits, node).ok()) return {.code = OutcomeCode::kUnsuitable};
  }
  if (update->cordoned) node.cordoned = *update->cordoned;
  const absl::Status status = state.UpdateNode(node);
  if (absl::IsResourceExhausted(status)) return {.code = OutcomeCode::kLimitReached};
  if (!status.ok()) return {.code = OutcomeCode::kUnsuitable};
  return {.code = OutcomeCode::kOk, .node_id = ShownNode(state, id)};
}

template <class State>
VmResult PlaceVm(const Command& command, size_t position, const NewVm& vm, State& state) {
  const VmKey key(command.tenant, vm.name);
  const Fleet& fleet = state.ledger().fleet();
  if (state.FindVm(key)) return {.code = OutcomeCode::kAlreadyExists};
  if (state.vm_count() >= state.limits().max_vms) return {.code = OutcomeCode::kLimitReached};
  if (!vm.node.empty() && fleet.Find(vm.node) == kNoNode) return {.code = OutcomeCode::kNotFound};
  const std::optional<DecodedVm> decoded = Legacy(state).specs().Decode(vm.resources, vm.needs);
  if (!decoded) return {.code = OutcomeCode::kInvalid};
  if (vm.node.empty() && (vm.runs || decoded->config().spec.policy == kManualPolicy)) {
    return {.code = OutcomeCode::kInvalid};
  }
  const uint32_t lifetime_s = decoded->config().lifetime_s;
  const uint32_t until =
      lifetime_s == 0 ? 0 : static_cast<uint32_t>(state.time().value) + lifetime_s;
  const VmRequest request = decoded->For(command.tenant, until);
  const absl::StatusOr<Claim> claim = Legacy(state).Resolve(request);
  if (absl::IsNotFound(claim.status())) return {.code = OutcomeCode::kNoGroup};
  if (!claim.ok()) return {.code = CodeOf(claim.status())};
  const auto refuse = [&](const VmResult& result) {
    Legacy(state).Drop(*claim);
    return result;
  };
  if (!vm.runs && state.ledger().tenants().FindExcess(claim->tenant, request.vm)) {
    return refuse({.code = OutcomeCode::kQuota});
  }
  const VmDecision decision = Legacy(state).DecisionOn(command, position, vm, *claim);
  if (decision.node == kNoNode) {
    return refuse({.code = OutcomeCode::kNoFit, .misfit = decision.misfit});
  }
  if (!IsStillThere(decision, fleet)) return refuse({.code = OutcomeCode::kConflict});
  if (vm.runs ? !fleet.CanAdopt(decision.node, claim->demand)
              : state.ledger().Check(*claim, decision.node) != Misfit::kNone) {
    return refuse({.code = vm.runs ? OutcomeCode::kUnsuitable : OutcomeCode::kConflict});
  }
  const VmId id = state.next_vm_id();
  Legacy(state).PutVm(
      key, *claim, vm,
      {.id = id, .node = decision.node, .resources = request.vm.resources, .until = until});
  return {.code = OutcomeCode::kOk, .node = ShownNode(state, decision.node), .vm = id};
}

// Of the VMs that were read so far.
template <class State>
void TakeBack(const Command& command, State& state, BodyScratch& scratch) {
  CHECK(scratch.batch.Open(command.body));
  for (VmResult& result : scratch.results) {
    const NewVm vm = *scratch.batch.Next();
    if (result.code != OutcomeCode::kOk) continue;
    const VmKey key(command.tenant, vm.name);
    state.RemoveVm(key, *state.FindVm(key));
    result = {.code = OutcomeCode::kNoFit};
  }
}

template <class State>
Outcome PlaceVms(const Command& command, State& state, BodyScratch& scratch) {
  VmBatchReader& batch = scratch.batch;
  if (!batch.Open(command.body)) return {.code = OutcomeCode::kInvalid};
  const size_t size = batch.size();
  const size_t at_least = batch.at_least();
  const uint64_t mark = state.MarkChanges();
  const VmId first = state.next_vm_id();
  size_t failed = 0;
  scratch.results.clear();
  scratch.placed.assign((size + 7) / 8, '\0');
  while (scratch.results.size() < size && failed <= size - at_least) {
    const std::optional<NewVm> vm = batch.Next();
    if (!vm) {
      TakeBack(command, state, scratch);
      state.UndoChanges(mark);
      return {.code = OutcomeCode::kInvalid};
    }
    const size_t position = scratch.results.size();
    scratch.results.push_back(PlaceVm(command, position, *vm, state));
    if (scratch.results.back().code == OutcomeCode::kOk) {
      scratch.placed[position / 8] |= static_cast<char>(1 << position % 8);
    } else {
      ++failed;
    }
  }
  const NodeReasons reasons = Legacy(state).ReasonsOf(command);
  Outcome outcome = {.code = OutcomeCode::kOk, .vm_id = first};
  if (failed > size - at_least) {
    TakeBack(command, state, scratch);
    state.UndoChanges(mark);
    scratch.results.resize(size, {.code = OutcomeCode::kNoFit});
    scratch.placed.assign(scratch.placed.size(), '\0');
    outcome = {.code = OutcomeCode::kNoFit, .no_fit = ToNoFit(reasons)};
  }
  for (const VmResult& result : scratch.results) AppendResult(result, scratch.details);
  AppendReasons(reasons, scratch.details);
  return outcome;
}

template <class State>
Outcome ResizeVm(const VmKey& key, const VmPlacement& vm, const Resources& resources,
                 State& state) {
  const SharedNeeds needs = Legacy(state).NeedsOf(key);
  const DecodedVm before(vm.resources, needs);
  const DecodedVm after(resources, needs);
  const absl::StatusOr<Claim> from = Legacy(state).Resolve(before.For(key.tenant, vm.until));
  const absl::StatusOr<Claim> to = Legacy(state).Resolve(after.For(key.tenant, vm.until));
  CHECK(from.ok() && to.ok()) << "VM " << key.name << " is there: " << from.status();
  const Ledger::Changed changed = Legacy(state).ResizeVm(key, *from, *to);
  if (changed.excess) return {.code = OutcomeCode::kQuota};
  if (changed.ok()) return {.code = OutcomeCode::kOk};
  NodeReasons reasons = {.nodes = 1};
  reasons.reasons[static_cast<size_t>(changed.misfit)] = 1;
  return {.code = OutcomeCode::kNoFit, .no_fit = ToNoFit(reasons)};
}

template <class State>
Outcome ChangeVm(const Command& command, State& state) {
  const VmKey key(command.tenant, command.name);
  const std::optional<VmUpdate> update = DecodeVmUpdate(command.body);
  if (!update || (update->labels && !DecodeLabels(*update->labels).ok())) {
    return {.code = OutcomeCode::kInvalid};
  }
  const auto vm = state.FindVm(key);
  if (!vm) return {.code = OutcomeCode::kNotFound};
  if (update->resources) {
    const Outcome resized = ResizeVm(key, *vm, *update->resources, state);
    if (resized.code != OutcomeCode::kOk) return resized;
  }
  if (update->labels) state.RelabelVm(key, *update->labels);
  return {.code = OutcomeCode::kOk, .node_id = ShownNode(state, vm->node), .vm_id = vm->id};
}

template <class State>
Outcome CarryOut(const Command& command, State& state, BodyScratch& scratch) {
  scratch.placed.clear();
  switch (command.op) {
    case CommandOp::kAddNode:
      return AddNode(command, state);
    case CommandOp::kUpdateNode:
      return UpdateNode(command, state);
    case CommandOp::kPlaceVms:
      return PlaceVms(command, state, scratch);
    case CommandOp::kChangeVm:
      return ChangeVm(command, state);
    case CommandOp::kRemoveVm: {
      const VmKey key(command.tenant, command.name);
      const auto vm = state.FindVm(key);
      if (!vm) return {.code = OutcomeCode::kNotFound};
      const NodeId node = ShownNode(state, vm->node);
      state.RemoveVm(key, *vm);
      return {.code = OutcomeCode::kOk, .node_id = node, .vm_id = vm->id};
    }
    case CommandOp::kSetGroup:
      return {.code = CodeOf(state.SetGroup(command.name, command.body))};
    case CommandOp::kSetQuota:
      return {.code = CodeOf(state.SetQuota(command.name, command.body))};
    default:
      break;
  }
  LOG(FATAL) << "op " << static_cast<int>(command.op) << " has no body";
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEGACY_BODIES_H_
