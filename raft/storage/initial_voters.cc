#include "raft/storage/initial_voters.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/core/checksum.h"
#include "raft/storage/directory_path.h"

namespace blixard::raft {
namespace {

constexpr char kVotersFile[] = "/INITIAL_VOTERS";
constexpr size_t kMaxVotersFileBytes = 4096;

std::string JoinVoters(const std::vector<ReplicaId>& voters) {
  return absl::StrJoin(voters, ",", [](std::string* text, ReplicaId id) {
    absl::StrAppend(text, static_cast<uint64_t>(id));
  });
}

std::string EncodeVotersFile(const std::vector<ReplicaId>& voters) {
  const std::string ids = JoinVoters(voters);
  return absl::StrCat(ids, "\n", PayloadCrc32c(ids), "\n");
}

absl::StatusOr<std::vector<ReplicaId>> ReadVotersFile(FileSystem& files, const std::string& path) {
  const auto file = files.Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  std::string text(kMaxVotersFileBytes, '\0');
  const absl::StatusOr<size_t> size = (*file)->Read(0, absl::MakeSpan(text));
  if (!size.ok()) return size.status();
  text.resize(*size);
  const std::string ids = text.substr(0, text.find('\n'));
  std::vector<ReplicaId> voters;
  for (const absl::string_view word : absl::StrSplit(ids, ',')) {
    if (uint64_t id = 0; absl::SimpleAtoi(word, &id)) voters.push_back(ReplicaId{id});
  }
  if (EncodeVotersFile(voters) == text) return voters;
  return absl::DataLossError(absl::StrCat(
      path, " is corrupt; delete it, and start with the voters that bootstrapped the cluster"));
}

absl::Status WriteVotersFile(FileSystem& files, const std::string& path,
                             const std::vector<ReplicaId>& voters) {
  const std::string temporary = path + ".tmp";
  const auto file = files.Open(temporary, OpenMode::kCreate);
  absl::Status status = file.ok() ? (*file)->Write(0, EncodeVotersFile(voters)) : file.status();
  if (status.ok()) status = (*file)->SyncData();
  if (status.ok()) status = files.Rename({.from = temporary, .to = path});
  return status.ok() ? files.SyncDirectory(ParentOf(path)) : status;
}

}  // namespace

absl::StatusOr<std::vector<ReplicaId>> ResolveInitialVoters(FileSystem& files,
                                                            const std::string& directory,
                                                            const RecoveredLog& log,
                                                            std::vector<ReplicaId> configured) {
  // RestoreState refuses a compacted log, and one that has entries but no voters.
  if (log.base.index > LogIndex{0}) return configured;
  if (configured.empty() && !log.entries.empty()) return ReadInitialVoters(files, directory);
  std::ranges::sort(configured);
  const std::string path = directory + kVotersFile;
  absl::StatusOr<std::vector<ReplicaId>> recorded = ReadVotersFile(files, path);
  if (recorded.ok() && *recorded == configured) return recorded;
  const bool has_record = !absl::IsNotFound(recorded.status());
  if (has_record && !log.entries.empty()) {
    LOG_IF(WARNING, recorded.ok())
        << "ignoring the configured voters [" << JoinVoters(configured) << "], because " << path
        << " shows that the log began with [" << JoinVoters(*recorded)
        << "]; add or remove members to change the membership";
    return recorded;
  }
  const absl::Status written = WriteVotersFile(files, path, configured);
  // A replica must be able to start on a full disk. The next start tries again.
  if (written.ok() || (!has_record && absl::IsResourceExhausted(written))) return configured;
  return written;
}

absl::StatusOr<std::vector<ReplicaId>> ReadInitialVoters(FileSystem& files,
                                                         const std::string& directory) {
  absl::StatusOr<std::vector<ReplicaId>> recorded = ReadVotersFile(files, directory + kVotersFile);
  if (absl::IsNotFound(recorded.status())) return std::vector<ReplicaId>();
  return recorded;
}

absl::Status CheckInitialVoters(FileSystem& files, const std::string& directory,
                                const std::vector<ReplicaId>& voters) {
  const absl::StatusOr<std::vector<ReplicaId>> recorded = ReadInitialVoters(files, directory);
  if (!recorded.ok()) return recorded.status();
  if (recorded->empty() || *recorded == voters) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the initial voters [", JoinVoters(voters), "] are wrong: ", directory,
                   kVotersFile, " shows that the log began with [", JoinVoters(*recorded), "]"));
}

}  // namespace blixard::raft
