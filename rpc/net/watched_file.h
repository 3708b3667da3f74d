// A small file that is read again when it changes.
#ifndef BLIXARD_RPC_NET_WATCHED_FILE_H_
#define BLIXARD_RPC_NET_WATCHED_FILE_H_

#include <glog/logging.h>
#include <sys/stat.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// kInvalidArgument naming the file when it cannot be read or is larger than 1 MiB.
absl::StatusOr<std::string> ReadSmallFile(const std::string& path);

// Differs once a file was written or replaced. All zero for a missing file.
struct FileVersion {
  static FileVersion Of(const std::string& path) {
    struct stat file = {};
    if (stat(path.c_str(), &file) != 0) return {};
    return {file.st_ino, file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec};
  }
  bool operator==(const FileVersion&) const = default;

  ino_t inode = 0;
  off_t size = 0;
  time_t seconds = 0;
  long nanoseconds = 0;
};

// Thread-safe. Whoever asks after five seconds looks whether the file is another one; as long as it
// is missing or wrong, what it said before counts, and the log says why.
template <class Content>
class WatchedFile {
 public:
  using Parse = std::function<absl::StatusOr<Content>(absl::string_view text)>;

  // Errors: those of ReadSmallFile and `parse`.
  static absl::StatusOr<std::unique_ptr<WatchedFile>> Open(std::string path, Parse parse) {
    auto file = std::unique_ptr<WatchedFile>(new WatchedFile(std::move(path), std::move(parse)));
    if (absl::Status read = file->Read(); !read.ok()) return read;
    return file;
  }

  std::shared_ptr<const Content> Get() {
    const std::lock_guard lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (now >= next_look_) {
      next_look_ = now + kBetweenLooks;
      if (FileVersion::Of(path_) != version_) {
        const absl::Status read = Read();
        LOG_IF(ERROR, !read.ok()) << path_ << ": reload failed, keeping the previous contents: "
                                  << read.message();
      }
    }
    return content_;
  }

  // Makes the next Get check the file, however recent the last check was.
  void Expire() {
    const std::lock_guard lock(mutex_);
    next_look_ = {};
  }

 private:
  static constexpr std::chrono::seconds kBetweenLooks{5};

  WatchedFile(std::string path, Parse parse) : path_(std::move(path)), parse_(std::move(parse)) {}

  absl::Status Read() {
    version_ = FileVersion::Of(path_);  // before: what comes meanwhile is another one
    const absl::StatusOr<std::string> text = ReadSmallFile(path_);
    if (!text.ok()) return text.status();
    absl::StatusOr<Content> content = parse_(*text);
    if (!content.ok()) return content.status();
    content_ = std::make_shared<const Content>(*std::move(content));
    return absl::OkStatus();
  }

  const std::string path_;
  const Parse parse_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::chrono::steady_clock::time_point next_look_ =
      std::chrono::steady_clock::now() + kBetweenLooks;
  FileVersion version_;
  std::shared_ptr<const Content> content_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_WATCHED_FILE_H_
