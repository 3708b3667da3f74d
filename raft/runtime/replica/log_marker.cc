#include "raft/runtime/replica/log_marker.h"

#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "raft/storage/segment_list.h"

namespace blixard::raft {
namespace {

std::string MarkerPath(const std::string& directory) { return absl::StrCat(directory, "/HAS_LOG"); }

}  // namespace

absl::Status CheckLogIsPresent(FileSystem& files, const std::string& directory) {
  const absl::Status marker = files.Open(MarkerPath(directory), OpenMode::kReadOnly).status();
  if (!marker.ok()) return absl::IsNotFound(marker) ? absl::OkStatus() : marker;
  const std::string log = absl::StrCat(directory, "/wal");
  const absl::StatusOr<std::vector<std::string>> names = files.List(log);
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  if (names.ok() && ListSegments(*names).last > 0) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the log files in ", log, " are missing, but ", MarkerPath(directory),
                   " shows that this replica had a log. Put the files back, or use an empty data "
                   "directory to replace the replica or restore a backup"));
}

absl::Status WriteLogMarker(FileSystem& files, const std::string& directory) {
  if (files.Open(MarkerPath(directory), OpenMode::kReadOnly).ok()) return absl::OkStatus();
  const absl::Status created = files.Open(MarkerPath(directory), OpenMode::kCreate).status();
  // A replica must be able to start on a full disk. The next start tries again.
  if (absl::IsResourceExhausted(created)) return absl::OkStatus();
  return created.ok() ? files.SyncDirectory(directory) : created;
}

}  // namespace blixard::raft
