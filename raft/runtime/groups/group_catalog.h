// The durable record of the groups that a process has, and of those that it has destroyed.
//
// Each group has one file, named "ID.STATE", so that a change of state is a rename and works on a
// full disk. The file has five lines: "blixard-group 1", the CRC32C of the rest in decimal, the
// initial voters separated by commas, the log's generation, and the absolute data directory.
//
// The file PLACE has the same format, and names the catalog's own directory, or several separated
// by NUL during a move. If the catalog is opened elsewhere, each group whose log is at the same
// relative path has moved with it. Paths are compared as text, so a symbolic link can be pointed at
// another disk. Without PLACE the stored paths stay, because releases up to 0.4.0 have kept writing
// to them after a copy.
#ifndef BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_CATALOG_H_
#define BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_CATALOG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "raft/storage/posix_file.h"

namespace blixard::raft {

// Thread-safe, but calls for the same group must not overlap.
class GroupCatalog {
 public:
  enum class State : uint8_t {
    kActive,
    kRejoined,    // active again after its log was destroyed or lost, so it must never found
    kDestroying,  // its files may still exist
    kDestroyed,
  };
  struct Record {
    State state = State::kActive;
    std::vector<ReplicaId> voters{};
    std::string directory{};
    uint64_t generation = 0;  // of the latest log that got data; see log_generation.h

    bool is_tombstone() const { return state >= State::kDestroying; }
    bool operator==(const Record&) const = default;
  };

  // Creates and locks the directory, follows a move, and finishes interrupted destructions.
  // kDataLoss if a record is corrupt. Only a move needs free disk space.
  static absl::StatusOr<std::unique_ptr<GroupCatalog>> Open(const std::string& directory,
                                                            ReplicaId self);

  // Unlocks the directory. Only List may follow.
  void Close() { lock_.reset(); }

  std::map<ClusterId, Record> List() const;

  // The record with which the group may start, given the one that its owner wants.
  // kFailedPrecondition if it would found a destroyed group again or use another group's directory,
  // and kDataLoss if it would found an active one again or use a replaced log. A replica that has
  // joined gets no new voters. A founder that is admitted without voters is durably kRejoined when
  // this returns.
  absl::StatusOr<Record> Admit(ClusterId id, Record wanted);
  // The voters to start with: none for a rejoined replica whose log is empty.
  absl::StatusOr<std::vector<ReplicaId>> ComputeVoters(const Record& admitted);
  // The disk for the snapshots of a replica that starts without voters, or null if it has joined
  // already. Its first snapshot makes all earlier logs invalid, and counts as a call for the group.
  std::unique_ptr<FileSystem> WatchJoin(ClusterId id, const Record& admitted);
  // The record of a group whose log exists. kNotFound, kFailedPrecondition or kDataLoss otherwise.
  absl::StatusOr<Record> FindIntact(ClusterId id);
  // Durable when it returns.
  absl::Status Put(ClusterId id, const Record& record);

  // Writes the tombstone of a stopped group, and then deletes its files. May be repeated.
  absl::Status Destroy(ClusterId id);

 private:
  explicit GroupCatalog(ReplicaId self) : self_(self) {}

  std::string PathOf(ClusterId id, State state) const;
  absl::StatusOr<Record> Find(ClusterId id) const;
  absl::Status CheckHasLog(ClusterId id, const std::string& directory);
  absl::StatusOr<uint64_t> AdmitLog(ClusterId id, const std::string& directory);
  absl::Status Load(const std::string& name);
  absl::Status FollowMove();
  absl::Status RewriteRecords(const std::string& earlier_place);
  absl::StatusOr<bool> HasMovedTo(ClusterId id, State state, const std::string& directory);
  absl::StatusOr<Record> ReadFile(const std::string& path);
  absl::Status WriteFile(const std::string& path, const Record& record);
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockOwnLog(ClusterId id,
                                                            const std::string& directory);

  const ReplicaId self_;
  PosixFileSystem files_;
  std::string directory_;
  std::unique_ptr<DirectoryLock> lock_;
  mutable std::mutex mutex_;
  std::map<ClusterId, Record> records_;  // guarded by mutex_
};

std::string NameOfGroup(ClusterId id);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_GROUPS_GROUP_CATALOG_H_
