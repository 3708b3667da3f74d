// Locks, renames and deletes the files of a Store, whichever database it uses.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_FILES_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_FILES_H_

#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "examples/sqlite_kv/store.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/file.h"
#include "raft/storage/posix_file.h"

namespace blixard::sqlite_kv {

// A replica's directory, which no other process can use meanwhile.
struct DataDirectory {
  // Creates it if it is missing.
  static absl::StatusOr<DataDirectory> Lock(const std::string& name) {
    if (name.empty()) return absl::InvalidArgumentError("directory: required");
    raft::PosixFileSystem files;
    // SQLite would read a relative path that starts with "file:" as a URI.
    const absl::StatusOr<std::string> path = files.AbsolutePath(name);
    if (!path.ok()) return path.status();
    if (absl::Status made = raft::MakeDirectories(files, *path); !made.ok()) return made;
    auto lock = files.LockDirectory(*path);
    if (!lock.ok()) return lock.status();
    return DataDirectory{.path = *path, .lock = *std::move(lock)};
  }

  std::string database() const { return absl::StrCat(path, "/map.", Store::kEngine); }
  std::string raft_directory() const { return path + "/raft"; }

  std::string path;  // absolute
  std::unique_ptr<raft::DirectoryLock> lock;
};

inline absl::Status DeleteDatabase(const std::string& path) {
  for (const char* suffix : {"-journal", "-wal", "-shm", ""}) {  // SQLite's files
    std::error_code error;
    std::filesystem::remove_all(path + suffix, error);
    if (error) return absl::ErrnoToStatus(error.value(), "cannot delete " + path + suffix);
  }
  return absl::OkStatus();
}

inline std::string UnfinishedPath(const std::string& path) { return path + ".unfinished"; }

// Calls `body` with a free path on the file system of `path`, and then deletes what it has left
// there. A crash leaves the directory UnfinishedPath, which the next call reuses.
inline absl::Status WithTemporaryPath(const std::string& path,
                                      absl::FunctionRef<absl::Status(const std::string&)> body) {
  raft::PosixFileSystem files;
  const std::string outer = UnfinishedPath(path), inner = outer + "/work";
  if (absl::Status made = files.MakeDirectory(outer); !made.ok()) return made;
  const absl::StatusOr<std::unique_ptr<raft::DirectoryLock>> lock = files.LockDirectory(outer);
  if (!lock.ok()) return lock.status();
  absl::Status status = DeleteDatabase(inner);
  if (status.ok()) status = files.MakeDirectory(inner);
  if (status.ok()) status = body(inner + "/map");
  std::error_code ignored;
  std::filesystem::remove_all(outer, ignored);
  // After a power cut, the directory would otherwise be back, and look like an interrupted call.
  status.Update(files.SyncDirectory(raft::ParentOf(outer)));
  return status;
}

// Atomic, and durable when it returns. The database must be durable and closed.
inline absl::Status RenameDatabase(const raft::RenamePaths& paths) {
  raft::PosixFileSystem files;
  const absl::Status renamed = files.Rename(paths);
  return renamed.ok() ? files.SyncDirectory(raft::ParentOf(paths.to)) : renamed;
}

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_FILES_H_
