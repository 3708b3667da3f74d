// The durable record of the voters with which a log began.
//
// The log holds only changes of the membership, so until the first snapshot its meaning depends on
// ReplicaConfig::voters. With another list, a replica would count another quorum than its group.
// The file INITIAL_VOTERS in the log's directory has two lines: the IDs separated by commas, and
// their CRC32C in decimal. Releases up to 0.3.0 ignore it.
#ifndef BLIXARD_RAFT_STORAGE_INITIAL_VOTERS_H_
#define BLIXARD_RAFT_STORAGE_INITIAL_VOTERS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "raft/storage/file.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// The voters with which a replica without a snapshot starts on `log`, which is open in `directory`.
// Once the log has an entry, the record takes precedence, also over an empty `configured`.
// Otherwise `configured` is recorded, unless it is empty and the log is not. kDataLoss for a
// corrupt record.
absl::StatusOr<std::vector<ReplicaId>> ResolveInitialVoters(FileSystem& files,
                                                            const std::string& directory,
                                                            const RecoveredLog& log,
                                                            std::vector<ReplicaId> configured);

// The recorded voters. Empty if there is no record, or if the replica has joined and so knows them
// only from its snapshot. kDataLoss if the record is corrupt.
absl::StatusOr<std::vector<ReplicaId>> ReadInitialVoters(FileSystem& files,
                                                         const std::string& directory);

// kInvalidArgument if the log in `directory` is known to have begun with other voters than the
// sorted `voters`. kDataLoss if the record is corrupt.
absl::Status CheckInitialVoters(FileSystem& files, const std::string& directory,
                                const std::vector<ReplicaId>& voters);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_STORAGE_INITIAL_VOTERS_H_
