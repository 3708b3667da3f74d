// The records that show an operation's progress, and the history of finished operations.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PROGRESS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PROGRESS_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// E.g. "insufficient memory".
absl::string_view DescribeMisfit(Misfit misfit);

stored::Operation NewOperation(const Editor& editor, stored::Operation::Kind kind,
                               absl::string_view subject);
Result CheckOperationLimit(const Editor& editor, size_t added = 1);
// Returns the ID of the node's unfinished operation of that kind, or 0.
uint64_t FindOperation(const Editor& editor, stored::Operation::Kind kind, NodeId node);

void Update(Editor& editor, uint64_t id, absl::FunctionRef<void(stored::Operation&)> change);
// Also trims the history of finished operations.
void Finish(Editor& editor, uint64_t id, stored::Operation::State state, std::string reason = "");

// Its controller then aborts its migrations. This alone cancels a drain.
void MarkCancelling(Editor& editor, uint64_t id);

// Returns the node's running recovery if there is one.
uint64_t StartRecovery(Editor& editor, NodeId node);
// For a VM that has arrived on the node.
void RecoverIfFenced(Editor& editor, NodeId node);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_PROGRESS_H_
