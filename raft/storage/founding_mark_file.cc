#include "raft/storage/founding_mark_file.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "raft/storage/file.h"

namespace blixard::raft {
namespace {

constexpr absl::string_view kMarkPrefix = "FOUNDED-";

std::string MarkName(GroupIdentity mark) {
  return absl::StrCat(kMarkPrefix, absl::Hex(static_cast<uint64_t>(mark), absl::kZeroPad16));
}

}  // namespace

GroupIdentity FindFoundingMark(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    absl::string_view digits = name;
    uint64_t mark = 0;
    if (absl::ConsumePrefix(&digits, kMarkPrefix) && absl::SimpleHexAtoi(digits, &mark) &&
        name == MarkName(GroupIdentity{mark}))
      return GroupIdentity{mark};
  }
  return kNoIdentity;
}

absl::Status WriteFoundingMark(FileSystem& files, const std::string& directory,
                               GroupIdentity mark) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(directory);
  if (!names.ok()) return names.status();
  const GroupIdentity old = FindFoundingMark(*names);
  const RenamePaths paths = {.from = absl::StrCat(directory, "/", MarkName(old)),
                             .to = absl::StrCat(directory, "/", MarkName(mark))};
  absl::Status changed;
  if (old != mark && old == kNoIdentity) {
    changed = files.Open(paths.to, OpenMode::kCreate).status();
  } else if (old != mark) {
    changed = mark == kNoIdentity ? files.Remove(paths.from) : files.Rename(paths);
  }
  return changed.ok() ? files.SyncDirectory(directory) : changed;
}

}  // namespace blixard::raft
