// Where the log of a group begins that is restored from a backup.
#ifndef BLIXARD_RAFT_STORAGE_RESTORED_LOG_H_
#define BLIXARD_RAFT_STORAGE_RESTORED_LOG_H_

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "raft/core/types.h"

namespace blixard::raft {

// Returns the ID of the new group's first snapshot. Its term and index come from the wall clock,
// so they exceed those of every earlier group, including an earlier restore of the same backup.
// That holds for groups that average under one election and 100,000 entries a second. If `now` is
// behind the backup's last entry, they exceed that entry by a fixed gap instead.
// kInvalidArgument if the term or the index would exceed 2^52.
absl::StatusOr<EntryId> ComputeRestoredStart(EntryId backup, absl::Time now);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_STORAGE_RESTORED_LOG_H_
