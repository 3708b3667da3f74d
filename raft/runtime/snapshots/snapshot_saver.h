// Makes pictures of the state machine durable.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_

#include "absl/status/status.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/write_pace.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// Thread-free: one task at a time, on a thread that may wait. Its parts are not owned and outlive
// it.
class SnapshotSaver {
 public:
  // `database` is StateMachine::AsDurable. `kept_log` yields its disk space to the snapshots.
  SnapshotSaver(SnapshotStore& store, WritePace& pace, DurableStateMachine* database = nullptr,
                KeptLog* kept_log = nullptr)
      : store_(store), pace_(pace), database_(database), kept_log_(kept_log) {}

  // Executes a task that is not for the exchange, as fast as its pace allows. A snapshot that
  // cannot be written leaves the ones before it, and no trace. A copy is measured first, and is
  // written only while the rest of it fits with twice the log's reserve to spare.
  SnapshotEvent Execute(SnapshotTask& task);

 private:
  absl::Status Save(const SnapshotTask& task, SnapshotEvent& event);
  absl::Status Copy(const SnapshotTask& task, SnapshotEvent& event);

  class Sink;

  SnapshotStore& store_;
  WritePace& pace_;
  DurableStateMachine* const database_;
  KeptLog* const kept_log_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_
