#include "raft/runtime/replica/rival_marker.h"

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace blixard::raft {
namespace {

constexpr absl::string_view kRivalPayload = "blixard.raft/rival";

std::string RivalMarkerPath(const std::string& directory) { return directory + "/RIVAL"; }

std::string DescribeRival(absl::string_view rival) {
  return absl::StrCat("this replica was restored, but ", rival,
                      " belongs to another group with the same cluster ID. Restore on one machine "
                      "only, and add the others with empty directories and databases");
}

}  // namespace

absl::Status RivalError(ReplicaId rival) {
  absl::Status error = absl::FailedPreconditionError(
      DescribeRival(absl::StrCat("replica ", static_cast<uint64_t>(rival))));
  error.SetPayload(kRivalPayload, absl::Cord());
  return error;
}

absl::Status RecordRival(FileSystem& files, const std::string& directory,
                         const absl::Status& failure) {
  if (!failure.GetPayload(kRivalPayload).has_value()) return absl::OkStatus();
  const absl::Status created = files.Open(RivalMarkerPath(directory), OpenMode::kCreate).status();
  return created.ok() ? files.SyncDirectory(directory) : created;
}

absl::Status CheckHasNoRival(FileSystem& files, const std::string& directory) {
  const std::string path = RivalMarkerPath(directory);
  const absl::Status marker = files.Open(path, OpenMode::kReadOnly).status();
  if (!marker.ok()) return absl::IsNotFound(marker) ? absl::OkStatus() : marker;
  return absl::FailedPreconditionError(absl::StrCat(
      DescribeRival("a peer"), ". To keep this copy instead, empty the others and delete ", path));
}

}  // namespace blixard::raft
