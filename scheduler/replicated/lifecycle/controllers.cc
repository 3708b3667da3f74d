#include "scheduler/replicated/lifecycle/controllers.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "scheduler/replicated/lifecycle/admission.h"
#include "scheduler/replicated/lifecycle/nodes.h"
#include "scheduler/replicated/lifecycle/operations.h"
#include "scheduler/replicated/lifecycle/parking.h"
#include "scheduler/replicated/lifecycle/restarts.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr int kMaxTasksPerPass = 2048;
constexpr uint32_t kMaxFailedSearches = 256;  // per pass, and per second within clients' requests

void WakeEverything(const LifecycleTable& table, LeaderCaches& caches) {
  table.records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    if (table.operation(record.id()).kind() == stored::Operation::PLACE)
      caches.Requeue(record.id());
    return true;
  });
  const LifecycleIndexes& index = table.index();
  for (const uint64_t id : index.active) caches.WakeOperation(id);
  for (const uint64_t id : index.fenced) caches.agenda.Wake({.tier = Tier::kFence, .id = id});
  for (const uint64_t id : index.failed_vms) caches.agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const auto& [node, id] : index.parked_by_node)
    caches.agenda.Wake({.tier = Tier::kRestart, .id = id});
  caches.queue.OnConfigurationChange();
}

void Advance(Editor& editor, const Task& task) {
  if (task.tier == Tier::kFence)
    return AdvanceFence(editor, NodeId{static_cast<uint32_t>(task.id)});
  if (!editor.caches().Advances(task.operation)) return;
  if (task.tier == Tier::kRestart) {
    return editor.table().vm(task.id).parked() ? ResumeParkedVm(editor, task.id)
                                               : RestartFailedVm(editor, task.id);
  }
  AdvanceOperation(editor, task);
}

// Marks the nodes whose agents are expected as unavailable, and returns them.
std::vector<NodeId> HideNewNodes(const Editor& editor) {
  std::vector<NodeId> hidden;
  for (const auto& [node, until] : editor.caches().expected_agents()) {
    if (!editor.fleet().Contains(node) || editor.fleet().is_unavailable(node)) continue;
    editor.state().ledger().SetUnavailable(node, true);
    hidden.push_back(node);
  }
  return hidden;
}

// Returns false if nothing up to `last` is awake.
bool RunNext(Editor& editor, Tier last) {
  LeaderCaches& caches = editor.caches();
  const std::optional<Task> task = caches.agenda.Next(caches.released);
  if (!task || task->tier > Tier::kQueue) {
    if (const uint64_t id = caches.queue.Next(editor.state().ledger(), caches.released)) {
      caches.Advances(id) ? AdvanceRequest(editor, id) : caches.queue.Remove(id);
      return true;
    }
    if (!caches.has_new_capacity()) caches.released.Clear();
    if (!task || task->tier > last) return false;
  }
  // One change can enable another, so a task runs until it changes nothing.
  caches.agenda.Run(*task, [&] {
    const uint64_t changes = editor.changes();
    Advance(editor, *task);
    return editor.changes() != changes || editor.IsFull();
  });
  return true;
}

}  // namespace

void Controllers::Reset(raft::Term term) {
  term_ = term;
  caches_.reset();
}

LeaderCaches& Controllers::caches() {
  if (has_caches()) return *caches_;
  caches_ = std::make_unique<LeaderCaches>(state_);
  caches_->term = term_;
  copies_ = state_.copies();
  WakeEverything(state_.lifecycle(), *caches_);
  return *caches_;
}

void Controllers::RefreshPlugins() {
  state_.engine().plugins.Refresh();
  if (!has_caches()) return;
  caches_->agenda.WakeAll();
  caches_->queue.WakeAll();
}

bool Controllers::IsIdle() const {
  const LifecycleIndexes& index = state_.lifecycle().index();
  return index.active.empty() && index.pending_names.empty() && index.fenced.empty() &&
         index.failed_vms.empty() && index.parked_by_node.empty();
}

bool Controllers::HasWork(raft::LogTime now) const {
  return HasBacklog(now) || (has_caches() && caches_->HasEvents());
}

bool Controllers::HasBacklog(raft::LogTime now) const {
  const LifecycleIndexes& index = state_.lifecycle().index();
  if (!has_caches()) return !IsIdle();
  return caches_->agenda.HasWork(now.value) || caches_->queue.HasAwake() ||
         HasExpiredRequest(index, now.value) || (!IsIdle() && caches_->HasOverdueAgent(now.value));
}

void Reconcile(Editor& editor, Tier last) {
  LeaderCaches& caches = editor.caches();
  caches.ForgetOverdueAgents();
  if (caches.only_operations.empty()) ExpireRequests(editor);
  const std::vector<NodeId> hidden = HideNewNodes(editor);
  caches.BeginRound();
  const WorkBudget budget(editor.state().engine());
  const uint64_t before = caches.unmet_demands();
  const auto failures = [&] { return caches.unmet_demands() - before; };
  for (int tasks = 0; tasks < kMaxTasksPerPass; ++tasks) {
    if (editor.IsFull() || budget.IsExhausted() || failures() >= kMaxFailedSearches) break;
    // Capacity that the last task released goes to the highest rank again.
    if (caches.has_new_capacity()) caches.BeginRound();
    if (!RunNext(editor, last)) break;
  }
  caches.CountFailedRetries(failures());
  for (const NodeId node : hidden) editor.state().ledger().SetUnavailable(node, false);
}

bool MayGoFirst(const LeaderCaches& caches) { return caches.failed_retries() < kMaxFailedSearches; }

const std::vector<uint64_t>* FindWithheldRows(const LeaderCaches& caches, int32_t priority) {
  if (caches.released.rows().empty() || !MayGoFirst(caches)) return nullptr;
  const bool is_wanted = caches.has_new_capacity() || caches.agenda.HasAwake(Tier::kQueue) ||
                         caches.queue.HasAwake(priority);
  return is_wanted ? &caches.released.bitmap() : nullptr;
}

}  // namespace blixard::scheduler::lifecycle
