// Takes and restores the snapshots of any state machine. A DurableStateMachine behind it must know
// which snapshot its Freeze or Restore is for, and their released signatures cannot say that.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_ACCESS_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_ACCESS_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

// For the thread that applies entries. Ignores a snapshot's configuration.
class SnapshotAccess {
 public:
  // Comes first. Returns the database's last entry, or {} for a machine without a database.
  // kInvalidArgument: `checkpoints` without a database.
  // kFailedPrecondition: a database that is not empty, without `checkpoints`.
  static absl::StatusOr<EntryId> Open(StateMachine& machine, bool checkpoints);

  // `snapshot.last` was applied last. For a full snapshot, replay must be complete (CHECKed).
  static std::unique_ptr<StateView> Freeze(StateMachine& machine, const SnapshotMeta& snapshot);

  // As Freeze, for the first snapshot of a new group. It also sets the snapshot's level.
  static std::unique_ptr<StateView> FreezeForFounding(StateMachine& machine,
                                                      const SnapshotMeta& snapshot);
  // During FreezeForFounding, how many client IDs earlier groups may have used. Otherwise 0.
  static uint64_t CountFormerClients();

  // Keeps the database for a checkpoint, and for a full snapshot that it has already reached.
  // kDataLoss: the database does not match the checkpoint's mark.
  static absl::Status Restore(StateMachine& machine, const SnapshotMeta& snapshot,
                              SnapshotSource& source);
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_ACCESS_H_
