// A small file that is read again when it changes.
#ifndef BLIXARD_RPC_NET_WATCHED_FILE_H_
#define BLIXARD_RPC_NET_WATCHED_FILE_H_

#include <sys/stat.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Returns the bytes of a config, token or PEM file, without UTF-8's byte order mark. They need not
// be valid UTF-8. Errors: kInvalidArgument if the file is unreadable, over 1 MiB or in UTF-16.
absl::StatusOr<std::string> ReadSmallFile(const std::string& path);

// Differs once a file was written or replaced, even if its mtime was preserved. All zero for a
// missing file.
struct FileVersion {
  static FileVersion Of(const std::string& path) {
    struct stat file = {};
    if (stat(path.c_str(), &file) != 0) return {};
    return {file.st_ino, file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec};
  }
  bool operator==(const FileVersion&) const = default;

  ino_t inode = 0;
  off_t size = 0;
  time_t seconds = 0;
  long nanoseconds = 0;
};

// Why the contents on disk are not in force, by path.
using FileErrors = std::map<std::string, std::string>;

// The untyped part of WatchedFile, and the list of all such files in the process. Thread-safe.
class FileWatch {
 public:
  enum class Reload { kIfDue, kNow };

  // Updates every watch of these paths, also those that nothing has used lately.
  static FileErrors CheckAll(const std::vector<std::string>& paths, Reload reload);

  FileWatch(const FileWatch&) = delete;
  FileWatch& operator=(const FileWatch&) = delete;

  // Returns the result of the latest attempt to load the files.
  absl::Status Check(Reload reload);

 protected:
  using Untyped = std::shared_ptr<const void>;
  using LoadUntyped = std::function<absl::StatusOr<Untyped>()>;

  FileWatch(std::vector<std::string> paths, LoadUntyped load);
  ~FileWatch();

  Untyped GetUntyped();

 private:
  void Update(Reload reload);  // with mutex_ held

  const std::vector<std::string> paths_;
  const LoadUntyped load_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::chrono::steady_clock::time_point check_at_;
  std::vector<FileVersion> versions_;  // at the latest attempt
  absl::Status status_;                // of that attempt
  Untyped content_;
};

// Checks for a change every five seconds. While the file is missing or invalid, the previous
// contents stay in force and every check tries again, since the cause may lie outside the file.
// Thread-safe.
template <class Content>
class WatchedFile : public FileWatch {
 public:
  using Parse = std::function<absl::StatusOr<Content>(absl::string_view text)>;
  using Load = std::function<absl::StatusOr<Content>()>;

  // Errors: those of ReadSmallFile and `parse`.
  static absl::StatusOr<std::unique_ptr<WatchedFile>> Open(const std::string& path, Parse parse) {
    return OpenTogether({path}, [path, parse = std::move(parse)]() -> absl::StatusOr<Content> {
      const absl::StatusOr<std::string> text = ReadSmallFile(path);
      if (!text.ok()) return text.status();
      return parse(*text);
    });
  }

  // For files that are only valid together. The first path names them. `load` must not open another
  // WatchedFile.
  static absl::StatusOr<std::unique_ptr<WatchedFile>> OpenTogether(std::vector<std::string> paths,
                                                                   Load load) {
    std::unique_ptr<WatchedFile> file(
        new WatchedFile(std::move(paths), [load = std::move(load)]() -> absl::StatusOr<Untyped> {
          absl::StatusOr<Content> content = load();
          if (!content.ok()) return content.status();
          return Untyped(std::make_shared<const Content>(*std::move(content)));
        }));
    if (absl::Status loaded = file->Check(Reload::kIfDue); !loaded.ok()) return loaded;
    return file;
  }

  std::shared_ptr<const Content> Get() {
    return std::static_pointer_cast<const Content>(GetUntyped());
  }

 private:
  WatchedFile(std::vector<std::string> paths, LoadUntyped load)
      : FileWatch(std::move(paths), std::move(load)) {}
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_WATCHED_FILE_H_
