// What the protocol side and the snapshot side of a replica say to each other.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/snapshot_writer.h"

namespace blixard::raft {

// From the ReplicaLoop. Rare; may allocate.
struct SnapshotTask {
  enum class Kind : uint8_t {
    kWrite,   // make `view` a durable snapshot under `meta`
    kCopy,    // write `view` as a temporary snapshot under `meta`, unless `is_cancelled` is set
    kDelete,  // release `copy`, whose deletion may wait for the disk
    kSend,    // bring the newest snapshot to message.to, for which the leader sends `message`
    kBegin,   // a leader's `message` tells how the group began: a snapshot without data
    kOpen,    // open the stored snapshot that a leader's `message` announces
    kResume,  // the transfer of `message` sends `copy`, or fails with `status`
    kFeed,    // send appends like `message`, from its log.index up to its commit at most
  };
  Kind kind = Kind::kWrite;
  SnapshotMeta meta = {};
  std::unique_ptr<StateView> view = {};
  Message message = {};
  absl::Status status = absl::OkStatus();
  std::shared_ptr<const SnapshotWriter> copy = {};
  std::shared_ptr<const std::atomic<bool>> is_cancelled = {};
  bool reports_progress = false;  // kSend: by a kProgressed event
  size_t window_bytes = 0;        // kFeed: of all appends, but at least one is sent
  size_t append_bytes = 0;        // kFeed: of each

  // Otherwise it is for the SnapshotSaver.
  bool is_for_exchange() const {
    return kind == Kind::kSend || kind == Kind::kResume || kind == Kind::kFeed;
  }
};

// Back to it.
struct SnapshotEvent {
  enum class Kind : uint8_t {
    kWritten,     // `meta` is durable, or a newer one was
    kNotWritten,  // or not received. Why: `status`; what the store's status() says is final
    kCopied,      // a kCopy task has written `copy`, or has failed as for kNotWritten
    kDeleted,
    kStarted,     // a transfer sends `meta`, and will announce it by `message`; only with a history
    kProgressed,  // `peer` has acknowledged the first bytes of a transfer
    kDelivered,   // to `peer`, or not: `status`
    kReceived,    // what `message` stands for is durable here: step it
    kOpened,      // `opened` is the snapshot that `message` announces
    kFullWanted,  // the transfer of `message` has found a checkpoint, and waits for a kResume task
    kNotSynced,   // the state machine's database failed with `status`, which is final
    kFed,         // a kFeed task has sent up to message.log, or nothing, and ended with `status`
  };
  Kind kind = Kind::kWritten;
  SnapshotMeta meta = {};
  ReplicaId peer = kNoReplica;
  Message message = {};
  absl::Status status = absl::OkStatus();
  OpenedSnapshot opened = {};
  std::shared_ptr<const SnapshotWriter> copy = {};
  uint64_t needed_bytes = 0;  // kCopied: above 0 if it has failed for lack of this much free space
  bool view_failed = false;   // the error is the state machine's, and not the disk's
  bool is_new = false;        // kWritten: the store lacked it
  bool is_copy_unreadable = false;  // kDelivered
  bool is_refused = false;          // kDelivered: by the peer, which was to get `message`
};

using SnapshotTasks = std::vector<SnapshotTask>;
using SnapshotEvents = std::vector<SnapshotEvent>;

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_TASK_H_
