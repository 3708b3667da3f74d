// Founds a new group from an existing state, to restore a backup or to import data:
//
//   raft::PosixFileSystem files;
//   raft::SessionStateMachine sessions(store, {});  // store has opened a copy of the backup
//   absl::Status status = raft::FoundGroup(
//       files, {.cluster = raft::ClusterId{2}, .id = id, .directory = "raft"}, sessions);
//
// Then start that replica without initial voters, and add the other members. A database needs
// ReplicaConfig::checkpoints. See docs/embedding_raft.md.
#ifndef BLIXARD_RAFT_RUNTIME_FOUND_GROUP_H_
#define BLIXARD_RAFT_RUNTIME_FOUND_GROUP_H_

#include <string>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/file.h"

namespace blixard::raft {

struct FoundingOptions {
  // Must differ from the former group's, whose leader could otherwise claim a replica that waits to
  // join the new group.
  ClusterId cluster{0};
  ReplicaId id = kNoReplica;  // of the only voter
  std::string directory{};    // as in DiskOptions; created if missing
};

// Makes the directory that of the new group's only voter, whose state is that of `machine`. A
// database behind it is synced, but not changed. The group starts at this program's newest feature
// level, and refuses the registered clients of earlier groups.
//
// Call it for one replica only, and never as part of a normal start. `machine` has the wrappers and
// options with which the replica will run. They are new, and only the innermost machine has loaded
// the backup. Afterwards, a machine with a database may start that replica.
//
// The directory may have a log without entries, of any cluster. The last step commits the founding.
// After a crash or an error before it, the replica has no group, and the call can be repeated.
//
// kInvalidArgument: a missing option, or a clock or a last entry that would start the log beyond
//   2^52.
// kFailedPrecondition: the database has no last entry.
// kAlreadyExists: the directory has a log entry or a snapshot, or its log is damaged.
// kUnavailable: a replica runs on the directory.
// Any error of the database or the disk.
absl::Status FoundGroup(FileSystem& files, const FoundingOptions& options, StateMachine& machine);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_FOUND_GROUP_H_
