#include "examples/sqlite_kv/restore.h"

#include <cstddef>
#include <filesystem>
#include <memory>
#include <system_error>

#include "absl/hash/hash.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "examples/sqlite_kv/database_files.h"
#include "examples/sqlite_kv/store.h"
#include "raft/core/types.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/storage/posix_file.h"

namespace blixard::sqlite_kv {
namespace {

struct Digest final : raft::SnapshotSink {
  absl::Status Write(absl::string_view bytes) override {
    hash = absl::HashOf(hash, bytes);
    return absl::OkStatus();
  }

  size_t hash = 0;
};

struct Contents {
  raft::EntryId last;
  size_t hash = 0;

  bool operator==(const Contents&) const = default;
};

// Reads every row, and so finds a database that could not be sent to a new member.
absl::StatusOr<Contents> ReadContents(const std::string& path) {
  const absl::StatusOr<std::unique_ptr<Store>> store = Store::Open(path);
  if (!store.ok()) return store.status();
  const absl::StatusOr<raft::EntryId> last = (*store)->ReadLastEntry();
  if (!last.ok()) return last.status();
  Digest digest;
  if (absl::Status read = (*store)->FreezeDatabase()->WriteTo(digest); !read.ok()) return read;
  return Contents{.last = *last, .hash = digest.hash};
}

absl::Status FoundGroupOn(const std::string& path, const raft::FoundingOptions& options) {
  const absl::StatusOr<std::unique_ptr<Store>> store = Store::Open(path);
  if (!store.ok()) return store.status();
  raft::SessionStateMachine sessions(**store, {});  // as in Server
  raft::PosixFileSystem files;
  return raft::FoundGroup(files, options, sessions);
}

// An equal database is left by a crash during a restore. Any other that is not empty may be the
// only copy of newer data.
absl::Status Install(const std::string& copy, const std::string& path,
                     const raft::FoundingOptions& options) {
  const absl::StatusOr<Contents> wanted = ReadContents(copy);
  if (!wanted.ok()) return wanted.status();
  const absl::StatusOr<Contents> present = ReadContents(path);
  if (!present.ok()) return present.status();
  if (*present == *wanted) return FoundGroupOn(path, options);
  if (present->last != raft::EntryId{}) {
    return absl::AlreadyExistsError(path + " has other data; restore into an empty directory");
  }
  absl::Status status = RenameDatabase({.from = path, .to = copy + ".empty"});
  if (status.ok()) status = RenameDatabase({.from = copy, .to = path});
  if (!status.ok()) return status;
  status = FoundGroupOn(path, options);
  // The empty database may have belonged to a log, which the backup does not fit.
  if (!status.ok()) RenameDatabase({.from = path, .to = copy}).IgnoreError();
  return status;
}

}  // namespace

absl::Status RestoreBackup(const std::string& backup, raft::FoundingOptions options) {
  std::error_code error;
  const std::string source = std::filesystem::canonical(backup, error);
  if (error) return absl::NotFoundError(error.message());
  const absl::StatusOr<DataDirectory> directory = DataDirectory::Lock(options.directory);
  if (!directory.ok()) return directory.status();
  options.directory = directory->raft_directory();
  return WithTemporaryPath(directory->database(), [&](const std::string& copy) {
    const absl::Status copied = Store::CopyBackup(source, copy);
    return copied.ok() ? Install(copy, directory->database(), options) : copied;
  });
}

}  // namespace blixard::sqlite_kv
