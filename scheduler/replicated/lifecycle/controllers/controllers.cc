#include "scheduler/replicated/lifecycle/controllers/controllers.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/replicated/lifecycle/controllers/evacuation.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/parking.h"
#include "scheduler/replicated/lifecycle/controllers/restarts.h"
#include "scheduler/replicated/lifecycle/controllers/submission.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr int kMaxTasksPerPass = 2048;

void WakeEverything(const LifecycleTable& table, ControllerState& controller_state) {
  table.records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    if (table.operation(record.id()).kind() == stored::Operation::PLACE)
      controller_state.Requeue(record.id());
    return true;
  });
  const LifecycleIndexes& index = table.index();
  for (const uint64_t id : index.active) controller_state.WakeOperation(id);
  for (const uint64_t id : index.fenced)
    controller_state.agenda.Wake({.tier = Tier::kFence, .id = id});
  for (const uint64_t id : index.failed_vms)
    controller_state.agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const auto& [id, node] : index.nodes_by_unknown_vm) {
    if (table.Has(RecordKind::kVm, id))
      controller_state.agenda.Wake({.tier = Tier::kFollow, .id = id});
  }
  for (const uint64_t id : index.booting_vms)
    controller_state.agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const auto& [node, id] : index.unconfirmed_by_node)
    controller_state.agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const auto& [node, id] : index.parked_by_node)
    controller_state.agenda.Wake({.tier = Tier::kRestart, .id = id});
  controller_state.queue.OnConfigurationChange();
}

void WaitOutSuspension(Editor& editor, const Task& task) {
  editor.agenda().WaitUntil(editor.controller_state().SuspendedUntil(task));
  const uint64_t id = task.operation;
  if (!editor.table().Has(RecordKind::kOperation, id) || IsFinished(editor.table().operation(id)))
    return;
  if (task.id == 0)
    return SetBlocker(editor, id, Blocker{.reason = std::string(kInvalidTransition)});
  EvacuateVm(editor, task, [](Editor&, uint64_t, const PlacedVmRecord& guest) {
    return std::optional(BlockedBy(guest.record, kInvalidTransition));
  });
}

// A suspended request waits on the agenda, so that it does not hold up its class in the queue.
void RunRequest(Editor& editor, uint64_t id) {
  const Task task = {.tier = Tier::kQueue, .operation = id};
  if (editor.controller_state().SuspendedUntil(task) <= editor.now())
    return editor.RunTask(task, [&] { AdvanceRequest(editor, id); });
  editor.controller_state().queue.Remove(id);
  editor.agenda().Wake(task);
}

void Advance(Editor& editor, const Task& task) {
  if (editor.controller_state().SuspendedUntil(task) > editor.now())
    return WaitOutSuspension(editor, task);
  if (task.tier == Tier::kQueue) {
    if (editor.table().Has(RecordKind::kSubmission, task.operation))
      editor.controller_state().Requeue(task.operation);
    return;
  }
  if (task.tier == Tier::kFence)
    return AdvanceFence(editor, NodeId{static_cast<uint32_t>(task.id)});
  if (!editor.controller_state().Advances(task.operation)) return;
  if (task.tier == Tier::kFollow && FindStrayCopy(editor.table(), task.id) == kNoNode) return;
  if (task.tier == Tier::kFollow || task.tier == Tier::kRestart) {
    AwaitBoot(editor, task.id);
    CompareWithHosts(editor, task.id);
    return editor.table().vm(task.id).parked() ? ResumeParkedVm(editor, task.id)
                                               : RestartFailedVm(editor, task.id);
  }
  if (task.id != 0 || task.tier == Tier::kRebalance) UpdateHeldRoom(editor, task.tier);
  AdvanceOperation(editor, task);
}

// Marks the nodes whose agents are expected as unavailable, and returns them.
std::vector<NodeId> HideNewNodes(const Editor& editor) {
  std::vector<NodeId> hidden;
  for (const auto& [node, until] : editor.controller_state().expected_agents()) {
    if (!editor.fleet().Contains(node) || editor.fleet().is_unavailable(node)) continue;
    editor.state().ledger().SetUnavailable(node, true);
    hidden.push_back(node);
  }
  return hidden;
}

// Returns false if nothing up to `last` is awake.
bool RunNext(Editor& editor, Tier last) {
  ControllerState& controller_state = editor.controller_state();
  const std::optional<Task> task = controller_state.agenda.Next(controller_state.released);
  if (!task || task->tier > Tier::kQueue) {
    if (const uint64_t id =
            controller_state.queue.Next(editor.state().ledger(), controller_state.released)) {
      controller_state.Advances(id) ? RunRequest(editor, id) : controller_state.queue.Remove(id);
      return true;
    }
    if (!controller_state.has_new_capacity()) controller_state.released.Clear();
    if (!task || task->tier > last) return false;
  }
  // One change can enable another, so a task runs until it changes nothing.
  controller_state.agenda.Run(*task, [&] {
    const uint64_t changes = editor.changes();
    editor.RunTask(*task, [&] { Advance(editor, *task); });
    return editor.changes() != changes || editor.IsFull();
  });
  return true;
}

}  // namespace

void Controllers::Reset(raft::Term term) {
  term_ = term;
  controller_state_.reset();
}

ControllerState& Controllers::controller_state() {
  if (is_up_to_date()) return *controller_state_;
  const auto outdated = std::exchange(controller_state_, std::make_unique<ControllerState>(state_));
  if (outdated != nullptr && copies_ == state_.copies()) controller_state_->InheritFrom(*outdated);
  controller_state_->term = term_;
  copies_ = state_.copies();
  WakeEverything(state_.lifecycle(), *controller_state_);
  return *controller_state_;
}

void Controllers::RefreshPlugins() {
  state_.engine().plugins.Refresh();
  WakeAll();
}

void Controllers::WakeAll() {
  if (!is_up_to_date()) return;
  controller_state_->OnRulesChange();
  controller_state_->agenda.WakeAll();
  controller_state_->queue.WakeAll();
}

bool Controllers::IsIdle() const {
  const LifecycleIndexes& index = state_.lifecycle().index();
  return index.active.empty() && index.pending_names.empty() && index.nodes_by_unknown_vm.empty() &&
         index.fenced.empty() && index.failed_vms.empty() && index.booting_vms.empty() &&
         index.parked_by_node.empty() && index.unconfirmed_by_node.empty();
}

bool Controllers::HasWork(raft::LogTime now) const {
  if (HasBacklog(now)) return true;
  // A new leader's log time stands still until its first entry, and holds for silent nodes lapse by
  // that time.
  return is_up_to_date() ? controller_state_->HasEvents()
                         : !state_.lifecycle().index().silent.empty();
}

bool Controllers::HasBacklog(raft::LogTime now) const {
  const LifecycleIndexes& index = state_.lifecycle().index();
  if (!is_up_to_date()) return !IsIdle();
  return controller_state_->agenda.HasWork(now.value) || controller_state_->queue.HasAwake() ||
         FindExpiredRequest(index, *controller_state_, now.value) != 0 ||
         (!IsIdle() && (controller_state_->HasOverdueAgent(now.value) ||
                        controller_state_->held_room.HasExpired(now.value)));
}

void Reconcile(Editor& editor, Tier last) {
  ControllerState& controller_state = editor.controller_state();
  controller_state.ForgetOverdueAgents();
  if (controller_state.only_operations.empty()) ExpireRequests(editor);
  const std::vector<NodeId> hidden = HideNewNodes(editor);
  controller_state.BeginRound();
  // Measured memory changes without a request, and only a hold that exists can outlast a spike.
  if (controller_state.held_room.is_void() && !editor.index().silent.empty() &&
      HasMemoryLimit(editor.state().engine()))
    UpdateHeldRoom(editor, Tier::kRecovery);
  const WorkBudget budget(editor.state().engine());
  const uint64_t before = controller_state.unmet_demands();
  const auto failures = [&] { return controller_state.unmet_demands() - before; };
  for (int tasks = 0; tasks < kMaxTasksPerPass && !controller_state.is_outdated; ++tasks) {
    if (editor.IsFull() || budget.IsExhausted() || failures() >= kMaxFailedSearches) break;
    // Capacity that the last task released goes to the highest rank again.
    if (controller_state.has_new_capacity()) controller_state.BeginRound();
    if (!RunNext(editor, last)) break;
  }
  controller_state.CountFailedRetries(failures());
  for (const NodeId node : hidden) editor.state().ledger().SetUnavailable(node, false);
}

}  // namespace blixard::scheduler::lifecycle
