// Keeps a restored replica stopped once it has found a rival (origin_check.h). Otherwise a restart
// while the rival is down would make it a second writer.
//
// The marker is an empty file, RIVAL, in the log's directory.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_RIVAL_MARKER_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_RIVAL_MARKER_H_

#include <string>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "raft/storage/file.h"

namespace blixard::raft {

// The kFailedPrecondition with which a restored replica stops.
absl::Status RivalError(ReplicaId rival);

// Writes the marker if `failure` is a RivalError.
absl::Status RecordRival(FileSystem& files, const std::string& directory,
                         const absl::Status& failure);

// kFailedPrecondition if the marker exists.
absl::Status CheckHasNoRival(FileSystem& files, const std::string& directory);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_RIVAL_MARKER_H_
