// Shows a test when SQLite syncs a file.
#ifndef BLIXARD_TESTS_EXAMPLES_SQLITE_KV_SYNC_OBSERVER_H_
#define BLIXARD_TESTS_EXAMPLES_SQLITE_KV_SYNC_OBSERVER_H_

#include <sqlite3.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace blixard::sqlite_kv {

// Is SQLite's default VFS while it lives, and must outlive its connections. It forwards every call,
// and calls `on_sync` with a file's path before each sync. If that returns false, the sync fails.
// For one thread, and one observer at a time.
class SyncObserver {
 public:
  explicit SyncObserver(std::function<bool(const std::string&)> on_sync)
      : on_sync_(std::move(on_sync)) {
    instance_ = this;
    shim_.zName = "observed";
    shim_.xOpen = Open;
    sqlite3_vfs_register(&shim_, /*makeDflt=*/1);
  }
  ~SyncObserver() {
    sqlite3_vfs_unregister(&shim_);
    sqlite3_vfs_register(real_, /*makeDflt=*/1);
    instance_ = nullptr;
  }

  SyncObserver(const SyncObserver&) = delete;
  SyncObserver& operator=(const SyncObserver&) = delete;

 private:
  struct OpenFile {
    std::string path;
    const sqlite3_io_methods* real;
    sqlite3_io_methods observed;
  };

  static int Open(sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* out_flags) {
    const int code = instance_->real_->xOpen(instance_->real_, path, file, flags, out_flags);
    if (code != SQLITE_OK || path == nullptr) return code;
    OpenFile& open = instance_->files_[file] = {path, file->pMethods, *file->pMethods};
    open.observed.xSync = Sync;
    file->pMethods = &open.observed;
    return code;
  }

  static int Sync(sqlite3_file* file, int flags) {
    const OpenFile& open = instance_->files_.at(file);
    return instance_->on_sync_(open.path) ? open.real->xSync(file, flags) : SQLITE_IOERR_FSYNC;
  }

  static inline SyncObserver* instance_ = nullptr;

  const std::function<bool(const std::string&)> on_sync_;
  sqlite3_vfs* const real_ = sqlite3_vfs_find(nullptr);
  sqlite3_vfs shim_ = *real_;
  std::map<sqlite3_file*, OpenFile> files_;
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_TESTS_EXAMPLES_SQLITE_KV_SYNC_OBSERVER_H_
