#include "raft/runtime/groups/log_generation.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "raft/storage/posix_file.h"
#include "raft/storage/snapshot_directory.h"

namespace blixard::raft {
namespace {

constexpr absl::string_view kGenerationPrefix = "GENERATION-";

class FirstSnapshotGate final : public FileSystem {
 public:
  explicit FirstSnapshotGate(std::function<absl::Status()> prepare)
      : prepare_(std::move(prepare)) {}

  // A snapshot is committed by renaming it.
  absl::Status Rename(const RenamePaths& paths) override {
    const std::lock_guard lock(mutex_);
    if (prepare_ != nullptr) {
      if (absl::Status prepared = prepare_(); !prepared.ok()) return prepared;
      prepare_ = nullptr;
    }
    return files_.Rename(paths);
  }

  absl::StatusOr<std::string> AbsolutePath(const std::string& path) override {
    return files_.AbsolutePath(path);
  }
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return files_.Open(path, mode);
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    return files_.List(directory);
  }
  absl::Status Remove(const std::string& path) override { return files_.Remove(path); }
  absl::Status MakeDirectory(const std::string& path) override {
    return files_.MakeDirectory(path);
  }
  absl::Status SyncDirectory(const std::string& path) override {
    return files_.SyncDirectory(path);
  }
  absl::StatusOr<uint64_t> FreeBytes(const std::string& directory) override {
    return files_.FreeBytes(directory);
  }
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockDirectory(const std::string& path) override {
    return files_.LockDirectory(path);
  }

 private:
  PosixFileSystem files_;
  std::mutex mutex_;
  std::function<absl::Status()> prepare_;  // guarded by mutex_
};

}  // namespace

absl::StatusOr<uint64_t> ReadLogGeneration(FileSystem& files, const std::string& directory) {
  uint64_t latest = 0;
  const absl::StatusOr<std::vector<std::string>> names = files.List(directory + "/wal");
  if (absl::IsNotFound(names.status())) return latest;
  if (!names.ok()) return names.status();
  for (absl::string_view name : *names) {
    uint64_t generation = 0;
    if (absl::ConsumePrefix(&name, kGenerationPrefix) && absl::SimpleAtoi(name, &generation))
      latest = std::max(latest, generation);
  }
  return latest;
}

absl::Status WriteLogGeneration(FileSystem& files, const std::string& directory,
                                uint64_t generation) {
  const std::string log = directory + "/wal";
  const absl::Status created =
      files.Open(absl::StrCat(log, "/", kGenerationPrefix, generation), OpenMode::kCreate).status();
  return created.ok() ? files.SyncDirectory(log) : created;
}

absl::StatusOr<bool> HasSnapshotFile(FileSystem& files, const std::string& directory) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(directory + "/snapshots");
  if (absl::IsNotFound(names.status())) return false;
  if (!names.ok()) return names.status();
  return !SnapshotsAmong(*names).empty();
}

std::unique_ptr<FileSystem> GateFirstSnapshot(std::function<absl::Status()> prepare) {
  return std::make_unique<FirstSnapshotGate>(std::move(prepare));
}

}  // namespace blixard::raft
