// The rules of feature levels 0 and 1. They are part of the released log formats and must not
// change.
//
// What a command does to a state. The leader's planner runs it on the
// state it plans ahead, every replica runs it on the state it has applied, so the two cannot
// disagree.
//
// State is ClusterState or LegacyPlanner; it offers Recall, FindVm, ledger, vm_count, next_vm_id
// and limits to ask, and AddNode, RemoveNode, CreateVm, RemoveVm and Record to change it; bodies.h
// names the rest.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEGACY_JUDGE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEGACY_JUDGE_H_

#include <glog/logging.h>

#include <cstdint>
#include <optional>

#include "scheduler/model/types.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/legacy/bodies.h"
#include "scheduler/replicated/store/shown_node.h"
#include "scheduler/replicated/store/vm_key.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

template <class State>
Outcome JudgeRegisterNode(const Command& command, const State& state) {
  const Fleet& fleet = state.ledger().fleet();
  if (fleet.Find(command.name) != kNoNode) return {.code = OutcomeCode::kAlreadyExists};
  if (!HasRoomForANode(state)) return {.code = OutcomeCode::kLimitReached};
  return {.code = OutcomeCode::kOk, .node_id = fleet.next_node_id()};
}

template <class State>
Outcome JudgeRemoveNode(const Command& command, const State& state) {
  const Fleet& fleet = state.ledger().fleet();
  const NodeId node = fleet.Find(command.name);
  if (node == kNoNode) return {.code = OutcomeCode::kNotFound};
  if (fleet.room(Fleet::RowOf(node)).vms > 0) return {.code = OutcomeCode::kNodeNotEmpty};
  return {.code = OutcomeCode::kOk, .node_id = node};
}

template <class State>
Outcome JudgeCreateVm(const Command& command, const State& state) {
  if (state.FindVm(command.name)) return {.code = OutcomeCode::kAlreadyExists};
  if (state.vm_count() >= state.limits().max_vms) return {.code = OutcomeCode::kLimitReached};
  const VmSpec vm = {.resources = command.resources};
  const Ledger& ledger = state.ledger();
  if (ledger.tenants().FindExcess({}, vm)) return {.code = OutcomeCode::kQuota};
  if (command.node == kNoNode) return {.code = OutcomeCode::kNoFit, .no_fit = command.no_fit};
  const VmDecision decision = {.node = command.node, .registration = command.registration};
  if (!IsStillThere(decision, ledger.fleet()) ||
      ledger.fleet().Check(command.node, {.resources = command.resources}) != Misfit::kNone) {
    return {.code = OutcomeCode::kConflict};
  }
  return {.code = OutcomeCode::kOk, .node_id = command.node, .vm_id = state.next_vm_id()};
}

template <class State>
Outcome JudgeDeleteVm(const Command& command, const State& state) {
  const auto vm = state.FindVm(command.name);
  if (!vm) return {.code = OutcomeCode::kNotFound};
  return {.code = OutcomeCode::kOk, .node_id = vm->node, .vm_id = vm->id};
}

// The outcome of a command that was not executed before. Changes nothing.
template <class State>
Outcome Judge(const Command& command, const State& state) {
  switch (command.op) {
    case CommandOp::kRegisterNode:
      return JudgeRegisterNode(command, state);
    case CommandOp::kRemoveNode:
      return JudgeRemoveNode(command, state);
    case CommandOp::kCreateVm:
      return JudgeCreateVm(command, state);
    case CommandOp::kDeleteVm:
      return JudgeDeleteVm(command, state);
    case CommandOp::kInvalid:
      return {.code = OutcomeCode::kInvalid};
    case CommandOp::kRefused:
      return {.code = OutcomeCode::kBusy};
    default:
      break;
  }
  LOG(FATAL) << "op " << static_cast<int>(command.op) << " has no outcome";
}

// Changes the state as Judge's `outcome` says.
template <class State>
void Perform(const Command& command, const Outcome& outcome, State& state) {
  if (outcome.code != OutcomeCode::kOk) return;
  switch (command.op) {
    case CommandOp::kRegisterNode:
      CHECK_EQ(Legacy(state).AddNode(command.name, command.resources), outcome.node_id);
      return;
    case CommandOp::kRemoveNode:
      return state.RemoveNode(outcome.node_id);
    case CommandOp::kCreateVm:
      return Legacy(state).CreateVm(
          command.name,
          {.id = outcome.vm_id, .node = outcome.node_id, .resources = command.resources});
    case CommandOp::kDeleteVm:
      return state.RemoveVm(command.name, *state.FindVm(command.name));
    default:
      break;
  }
  LOG(FATAL) << "op " << static_cast<int>(command.op) << " cannot be performed";
}

// Judges, performs and remembers the outcome. A request whose id is known gets its first outcome,
// or is refused, and changes nothing; one that could not be decoded, or had no room, has no id. For
// a batch `scratch.details` tells of each VM.
template <class State>
Outcome Execute(const Command& command, State& state, BodyScratch& scratch) {
  if (command.op == CommandOp::kInvalid || command.op == CommandOp::kRefused) {
    return Judge(command, state);
  }
  if (const std::optional<Outcome> known = state.Recall(command)) {
    if (command.op == CommandOp::kPlaceVms) DescribeAgain(command, *known, state, scratch);
    return *known;
  }
  if (HasBody(command.op)) {
    const Outcome outcome = CarryOut(command, state, scratch);
    if (outcome.code != OutcomeCode::kInvalid) state.Record(command, outcome, scratch.placed);
    return outcome;
  }
  Outcome outcome = Judge(command, state);
  const bool removes = command.op == CommandOp::kRemoveNode;  // afterwards it has no registration
  const NodeId removed = removes ? ShownNode(state, outcome.node_id) : kNoNode;
  Perform(command, outcome, state);
  outcome.node_id = removes ? removed : ShownNode(state, outcome.node_id);
  state.Record(command, outcome);
  return outcome;
}

template <class State>
Outcome Execute(const Command& command, State& state) {
  BodyScratch scratch;
  return Execute(command, state, scratch);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEGACY_JUDGE_H_
