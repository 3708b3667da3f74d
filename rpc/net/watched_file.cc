#include "rpc/net/watched_file.h"

#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <set>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace blixard::rpc {
namespace {

constexpr std::chrono::seconds kFileCheckInterval{5};

struct WatchRegistry {
  std::mutex mutex;  // locked before that of a watch
  std::set<FileWatch*> watches;
};

WatchRegistry& AllWatches() {
  static auto* const registry = new WatchRegistry();
  return *registry;
}

}  // namespace

absl::StatusOr<std::string> ReadSmallFile(const std::string& path) {
  constexpr size_t kLimit = size_t{1} << 20;
  std::ifstream file(path, std::ios::binary);
  std::string text;
  std::array<char, 4096> part;
  while (file && text.size() <= kLimit) {
    file.read(part.data(), part.size());
    text.append(part.data(), static_cast<size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad()) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read ", path, ": ", std::generic_category().message(errno)));
  }
  if (text.size() > kLimit)
    return absl::InvalidArgumentError(absl::StrCat(path, " is larger than 1 MiB"));
  // Without a byte order mark, one byte of the first character is NUL.
  const std::string start = text.substr(0, 2);
  if (start == "\xFF\xFE" || start == "\xFE\xFF" || start.contains('\0'))
    return absl::InvalidArgumentError(absl::StrCat(path, " is UTF-16; save it as UTF-8"));
  return std::string(absl::StripPrefix(text, "\xEF\xBB\xBF"));
}

FileErrors FileWatch::CheckAll(const std::vector<std::string>& paths, Reload reload) {
  FileErrors errors;
  const std::lock_guard lock(AllWatches().mutex);
  for (FileWatch* const watch : AllWatches().watches) {
    const std::string& path = watch->paths_.front();
    if (std::ranges::count(paths, path) == 0) continue;
    const absl::Status loaded = watch->Check(reload);
    if (!loaded.ok()) errors.emplace(path, loaded.message());
  }
  return errors;
}

FileWatch::FileWatch(std::vector<std::string> paths, LoadUntyped load)
    : paths_(std::move(paths)), load_(std::move(load)), versions_(paths_.size()) {
  if (!Check(Reload::kNow).ok()) return;
  const std::lock_guard lock(AllWatches().mutex);
  AllWatches().watches.insert(this);
}

FileWatch::~FileWatch() {
  const std::lock_guard lock(AllWatches().mutex);
  AllWatches().watches.erase(this);
}

absl::Status FileWatch::Check(Reload reload) {
  const std::lock_guard lock(mutex_);
  Update(reload);
  // A copy of status_ would share its message with other threads, through a reference count in
  // Abseil's library that ThreadSanitizer cannot see.
  return {status_.code(), status_.message()};
}

FileWatch::Untyped FileWatch::GetUntyped() {
  const std::lock_guard lock(mutex_);
  Update(Reload::kIfDue);
  return content_;
}

void FileWatch::Update(Reload reload) {
  const auto now = std::chrono::steady_clock::now();
  if (reload == Reload::kIfDue && now < check_at_) return;
  check_at_ = now + kFileCheckInterval;
  bool must_load = reload == Reload::kNow || !status_.ok();
  // Before loading, so that the next check notices a concurrent write.
  for (size_t i = 0; i < paths_.size(); ++i) {
    const FileVersion version = FileVersion::Of(paths_[i]);
    if (std::exchange(versions_[i], version) != version) must_load = true;
  }
  if (!must_load) return;
  absl::StatusOr<Untyped> loaded = load_();
  if (content_ != nullptr && loaded.status() != status_) {
    LOG_IF(INFO, loaded.ok()) << paths_.front() << ": reloaded";
    LOG_IF(ERROR, !loaded.ok()) << paths_.front()
                                << ": reload failed, keeping the previous contents: "
                                << loaded.status().message();
  }
  status_ = loaded.status();
  if (loaded.ok()) content_ = *std::move(loaded);
}

}  // namespace blixard::rpc
