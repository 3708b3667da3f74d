// Founds a new group from a backup.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_RESTORE_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_RESTORE_H_

#include <string>

#include "absl/status/status.h"
#include "raft/runtime/found_group.h"

namespace blixard::sqlite_kv {

// Copies the backup into `options.directory`, which is as in Server::Start, and makes that replica
// the only voter. It can be repeated after a crash. Errors: as raft::FoundGroup, and kAlreadyExists
// if the directory's database has other data than the backup.
absl::Status RestoreBackup(const std::string& backup, raft::FoundingOptions options);

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_RESTORE_H_
