// Committed entries on their way into the state machine.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_APPLY_TASK_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_APPLY_TASK_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/entry.h"
#include "raft/core/ready_batch.h"
#include "raft/core/types.h"
#include "raft/runtime/replica/proposal_batch.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// A committed entry, and the proposals waiting for it if this replica proposed it in this life.
// The batch returns to the loop with its task, and is empty once its proposals have ended.
struct ApplyItem {
  Entry entry;
  memory::Pooled<ProposalBatch> batch;
};

// Filled in by the ReplicaLoop, executed by an Applier, returned to the loop, which uses it
// again: its vector keeps its capacity.
struct ApplyTask {
  std::optional<OpenedSnapshot> restore;  // the state becomes that of it, before the items
  std::vector<ApplyItem> items;           // in index order
  size_t payload_bytes = 0;               // of the items
  bool freeze = false;                    // a picture of the state behind the last item is wanted
  bool is_checkpoint = false;             // that view is for a checkpoint
  ApplyDone done;

  uint64_t submitted_ns = 0;  // when the loop submitted it

  // Set by the Applier.
  EntryId applied;                  // what the state machine holds now
  std::unique_ptr<StateView> view;  // if `freeze`
  uint64_t state_machine_ns = 0;    // that Apply took for the items that have proposals
  absl::Status status;
  bool is_abandoned = false;  // not finished, so `applied` and `view` are not set

  // Ends the proposals of the items that were not applied.
  void Abandon() {
    is_abandoned = true;
    for (ApplyItem& item : items) {
      if (item.batch) item.batch->End(ProposalEnd::kUnknown);
    }
  }

  void Reset() {
    restore.reset();
    items.clear();
    payload_bytes = 0;
    freeze = false;
    is_checkpoint = false;
    done = {};
    applied = {};
    view.reset();
    state_machine_ns = 0;
    is_abandoned = false;
    status = absl::OkStatus();
  }
};

using ApplyTasks = std::vector<std::unique_ptr<ApplyTask>>;

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_APPLY_TASK_H_
