// Runs a SnapshotSaver beside the protocol, at a limited pace.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_LANE_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_LANE_H_

#include <cstdint>

#include "raft/runtime/replica.h"
#include "raft/runtime/replica/inbox.h"
#include "raft/runtime/replica/task_lane.h"
#include "raft/runtime/replica/worker_pool.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_saver.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/write_pace.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// Executes tasks in order, and pushes their events to the inbox. One thread at a time may call it.
class SnapshotLane {
 public:
  // All outlive it.
  struct Parts {
    const Replica& replica;
    Inbox& inbox;
    SnapshotStore& store;
    DurableStateMachine* database;
    KeptLog& kept_log;
    uint64_t bytes_per_tick;
  };

  // `pool` is as for Job.
  SnapshotLane(const Parts& parts, WorkerPool* pool);

  void Submit(SnapshotTask task);
  void Tick();
  // Makes the task in progress, and all later ones, fail at their next write.
  void Cancel() { pace_.Stop(); }
  // Waits for all tasks.
  void Stop() { lane_.Stop(); }

 private:
  void Execute(SnapshotTasks& tasks);

  const Replica& replica_;
  Inbox& inbox_;
  TickedWritePace pace_;
  SnapshotSaver saver_;
  TaskLane<SnapshotTask> lane_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_LANE_H_
