// What the protocol side and the snapshot side of a replica say to each other.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// From the ReplicaLoop. Rare; may allocate.
struct SnapshotTask {
  enum class Kind : uint8_t {
    kWrite,   // make `view` a durable snapshot under `meta`
    kSend,    // bring the newest snapshot to message.to, for which the leader sends `message`
    kBegin,   // a leader's `message` tells how the group began: a snapshot without data
    kOpen,    // open the stored snapshot that a leader's `message` announces
    kResume,  // the full snapshot that transfers wait for is durable, or failed with `status`
  };
  Kind kind = Kind::kWrite;
  SnapshotMeta meta = {};
  std::unique_ptr<StateView> view = {};
  Message message = {};
  absl::Status status = absl::OkStatus();

  // Otherwise it is for the SnapshotSaver.
  bool is_for_exchange() const { return kind == Kind::kSend || kind == Kind::kResume; }
};

// Back to it.
struct SnapshotEvent {
  enum class Kind : uint8_t {
    kWritten,     // `meta` is durable, or a newer one was
    kNotWritten,  // or not received. Why: `status`; what the store's status() says is final
    kDelivered,   // to `peer`, or not: `status`
    kReceived,    // what `message` stands for is durable here: step it
    kOpened,      // `opened` is the snapshot that `message` announces
    kFullWanted,  // a transfer of `term` has found a checkpoint, and waits for a kResume task
    kNotSynced,   // the state machine's database failed with `status`, which is final
  };
  Kind kind = Kind::kWritten;
  SnapshotMeta meta = {};
  ReplicaId peer = kNoReplica;
  Message message = {};
  absl::Status status = absl::OkStatus();
  OpenedSnapshot opened = {};
  Term term = {};
};

using SnapshotTasks = std::vector<SnapshotTask>;
using SnapshotEvents = std::vector<SnapshotEvent>;

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_
