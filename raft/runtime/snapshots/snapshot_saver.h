// Makes pictures of the state machine durable.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_

#include "absl/status/status.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/write_pace.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// Thread-free: one task at a time, on a thread that may wait. Its parts are not owned and outlive
// it.
class SnapshotSaver {
 public:
  // `database` is StateMachine::AsDurable.
  SnapshotSaver(SnapshotStore& store, WritePace& pace, DurableStateMachine* database = nullptr)
      : store_(store), pace_(pace), database_(database) {}

  // Executes a kWrite or kBegin task, as fast as its pace allows. A snapshot that cannot be
  // written leaves the ones before it, and no trace.
  SnapshotEvent Execute(SnapshotTask& task);

 private:
  bool IsStored(const SnapshotMeta& meta) const;
  absl::Status Save(const SnapshotMeta& meta, StateView* view);
  absl::Status WriteOut(SnapshotWriter& writer, size_t keep_bytes);

  class Sink;

  SnapshotStore& store_;
  WritePace& pace_;
  DurableStateMachine* const database_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_SAVER_H_
