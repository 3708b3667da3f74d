// Keeps a group's founding mark (raft/core/founding.h) in its log's directory.
//
// The mark is the name of an empty file, "FOUNDED-" and 16 hex digits. So it changes atomically,
// needs no data block on a full disk, and is ignored by older releases.
#ifndef BLIXARD_RAFT_STORAGE_FOUNDING_MARK_FILE_H_
#define BLIXARD_RAFT_STORAGE_FOUNDING_MARK_FILE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "raft/storage/file.h"

namespace blixard::raft {

// `names` are the directory's files. kNoIdentity if there is no mark.
GroupIdentity FindFoundingMark(const std::vector<std::string>& names);

// Replaces the mark durably; kNoIdentity removes it. After kResourceExhausted it may be retried.
absl::Status WriteFoundingMark(FileSystem& files, const std::string& directory, GroupIdentity mark);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_STORAGE_FOUNDING_MARK_FILE_H_
