// Tells a data directory whose log was deleted from one that never had a log.
//
// The marker is an empty file, HAS_LOG, beside wal/. Snapshots cannot serve as evidence: a
// directory restored from a backup has a snapshot and no log.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_LOG_MARKER_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_LOG_MARKER_H_

#include <string>

#include "absl/status/status.h"
#include "raft/storage/file.h"

namespace blixard::raft {

// Call before opening the log. kDataLoss if `directory` has the marker but no log segment.
absl::Status CheckLogIsPresent(FileSystem& files, const std::string& directory);

// Call once the log's first segment is durable. Does nothing if the marker exists.
absl::Status WriteLogMarker(FileSystem& files, const std::string& directory);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_LOG_MARKER_H_
