// Tells the disks apart that one replica has had.
//
// A process keeps its replica ID when it replaces a lost disk. If that disk returns, it lacks what
// the replacement has acknowledged, and must not vote. So each log that joins gets the next
// generation, as the empty file wal/GENERATION-N, and the catalog records the latest. A founder's
// log has generation 0.
#ifndef BLIXARD_RAFT_RUNTIME_GROUPS_LOG_GENERATION_H_
#define BLIXARD_RAFT_RUNTIME_GROUPS_LOG_GENERATION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/storage/file.h"

namespace blixard::raft {

// In these three, `directory` is a replica's data directory. Only the write needs it to exist.
absl::StatusOr<uint64_t> ReadLogGeneration(FileSystem& files, const std::string& directory);
// Durable when it returns.
absl::Status WriteLogGeneration(FileSystem& files, const std::string& directory,
                                uint64_t generation);
absl::StatusOr<bool> HasSnapshotFile(FileSystem& files, const std::string& directory);

// The disk for an empty SnapshotStore, which gets no snapshot until `prepare` has succeeded once. A
// replica that joins neither votes nor stores an entry before its first snapshot.
std::unique_ptr<FileSystem> GateFirstSnapshot(std::function<absl::Status()> prepare);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_GROUPS_LOG_GENERATION_H_
