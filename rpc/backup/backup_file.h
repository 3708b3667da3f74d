// A backup as a file: "BXBACK1\n", the state (scheduler/replicated/machine/state_snapshot.h), its
// size (8) and CRC-32C (4), little-endian.
#ifndef BLIXARD_RPC_BACKUP_BACKUP_FILE_H_
#define BLIXARD_RPC_BACKUP_BACKUP_FILE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/storage/file.h"

namespace blixard::rpc {

// Writes beside `path` and takes its name when all is there and on the disk: whoever finds a file
// of that name has a whole one. Errors: the disk's. Destroyed before Commit it leaves nothing.
class BackupWriter {
 public:
  // `files` outlives it.
  static absl::StatusOr<std::unique_ptr<BackupWriter>> Create(raft::FileSystem& files,
                                                              const std::string& path);
  ~BackupWriter();
  BackupWriter(const BackupWriter&) = delete;
  BackupWriter& operator=(const BackupWriter&) = delete;

  absl::Status Write(absl::string_view bytes);
  absl::Status Commit();

  uint64_t bytes() const { return bytes_; }
  uint32_t crc32c() const { return crc32c_; }

 private:
  BackupWriter(raft::FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}
  std::string unfinished() const { return path_ + ".unfinished"; }

  raft::FileSystem& files_;
  const std::string path_;
  std::unique_ptr<raft::File> file_;
  uint64_t bytes_ = 0;
  uint32_t crc32c_ = 0;
  bool is_committed_ = false;
};

// The state in a backup. Errors, also of Read: kDataLoss naming the file when it is cut off, or not
// what was written.
class BackupReader : public raft::SnapshotSource {
 public:
  static absl::StatusOr<std::unique_ptr<BackupReader>> Open(raft::FileSystem& files,
                                                            const std::string& path);
  absl::StatusOr<size_t> Read(absl::Span<char> into) override;

  uint64_t bytes() const { return bytes_; }

 private:
  explicit BackupReader(std::string path) : path_(std::move(path)) {}

  const std::string path_;
  std::unique_ptr<raft::File> file_;
  uint64_t bytes_ = 0;
  uint32_t wanted_crc32c_ = 0;
  uint64_t read_ = 0;
  uint32_t crc32c_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_BACKUP_BACKUP_FILE_H_
