#include "scheduler/replicated/lifecycle/editor/progress.h"

#include <algorithm>
#include <utility>

#include "scheduler/filter/filters.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"

namespace blixard::scheduler::lifecycle {

absl::string_view DescribeMisfit(Misfit misfit) {
  if (misfit == Misfit::kCordoned) return "cordoned or unavailable";
  const auto found = std::ranges::find(kFilters, misfit, &Filter::reason);
  return found == kFilters.end() ? "no suitable node" : (*found)->message;
}

stored::Operation NewOperation(const Editor& editor, stored::Operation::Kind kind,
                               absl::string_view subject) {
  stored::Operation operation;
  operation.set_kind(kind);
  operation.set_subject(std::string(subject));
  operation.set_created(editor.now());
  operation.set_created_unix_ms(editor.ReadWallClock());
  return operation;
}

Result CheckOperationLimit(const Editor& editor, size_t added) {
  const size_t active = editor.index().active.size() - editor.index().deletions_by_vm.size();
  if (added == 0 || active + added <= kMaxActiveOperations) return {};
  return Refuse(OutcomeCode::kLimitReached, "the limit of ", kMaxActiveOperations,
                " unfinished operations is reached");
}

uint64_t FindOperation(const Editor& editor, stored::Operation::Kind kind, NodeId node) {
  for (const uint64_t id : IdsOf(editor.index().operations_by_node, node)) {
    const stored::Operation& operation = editor.table().operation(id);
    if (operation.kind() == kind && operation.state() == stored::Operation::RUNNING) return id;
  }
  return 0;
}

void Update(Editor& editor, uint64_t id, absl::FunctionRef<void(stored::Operation&)> change) {
  stored::Operation operation = editor.table().operation(id);
  change(operation);
  editor.Put(id, operation);
}

void Finish(Editor& editor, uint64_t id, stored::Operation::State state, std::string reason) {
  constexpr int kDroppedPerFinish = 8;
  // However a deletion ends, the disks that it has not released stay on the books.
  const uint64_t vm = editor.table().operation(id).vm();
  if (stored::Disks disks = editor.table().disks(vm); disks.state() == stored::Disks::DELETING) {
    MarkKept(editor.table().operation(id).deletion(), disks);
    editor.Put(vm, disks);
  }
  const IdIndex<uint64_t>& history = editor.index().history;
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_state(state);
    operation.set_ended(history.empty() ? 1 : history.rbegin()->first + 1);
    operation.set_finished(editor.now());
    operation.set_reason(std::move(reason));
    operation.clear_blocked_tenant();
    operation.clear_blocked_vm();
    operation.clear_blocked();
    operation.clear_deletion();
    operation.clear_maintenance();
  });
  // Dropping more than was added lets the history shrink again after a burst.
  for (int dropped = 0; dropped < kDroppedPerFinish && history.size() > kKeptOperations;
       ++dropped) {
    const uint64_t oldest = history.begin()->second;
    const uint64_t finished = editor.table().operation(oldest).finished();
    if (editor.now() < finished + kRecentOperationSeconds && history.size() <= kMaxKeptOperations)
      break;
    const uint64_t deleted = editor.table().operation(oldest).vm();
    if (const stored::Disks& disks = editor.table().disks(deleted);
        disks.state() == stored::Disks::RELEASED && disks.operation() == oldest)
      editor.Erase(RecordKind::kDisks, deleted);
    editor.Erase(RecordKind::kOperation, oldest);
  }
}

void MarkCancelling(Editor& editor, uint64_t id) {
  Update(editor, id,
         [](stored::Operation& operation) { operation.set_state(stored::Operation::CANCELLING); });
}

uint64_t StartRecovery(Editor& editor, NodeId node) {
  if (const uint64_t running = FindOperation(editor, stored::Operation::RECOVER, node))
    return running;
  stored::Operation operation =
      NewOperation(editor, stored::Operation::RECOVER, editor.fleet().name(node));
  operation.set_node(static_cast<uint32_t>(node));
  const uint64_t id = editor.NextId();
  editor.Put(id, operation);
  return id;
}

void RecoverIfFenced(Editor& editor, NodeId node) {
  if (editor.table().node(node).fenced()) StartRecovery(editor, node);
}

}  // namespace blixard::scheduler::lifecycle
