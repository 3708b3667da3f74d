#include "raft/storage/posix_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <limits>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/storage/descriptor_shortage.h"

namespace blixard::raft {
namespace {

// Out of descriptors or of memory is not what kResourceExhausted says here: room on the disk would
// not help.
absl::Status SystemError(int error, absl::string_view path, absl::string_view operation) {
  absl::Status status = absl::ErrnoToStatus(error, absl::StrCat(path, ": ", operation));
  if (!absl::IsResourceExhausted(status) || error == ENOSPC || error == EDQUOT) return status;
  return absl::InternalError(status.message());
}

// Only an open reports a shortage, so that a failed sync is never retried.
absl::Status OpenError(int error, absl::string_view path, absl::string_view operation) {
  const absl::Status status = SystemError(error, path, operation);
  return error == EMFILE || error == ENFILE ? DescriptorShortageError(status.message()) : status;
}

// Owns one descriptor.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);  // nothing to learn from its result: what matters was synced
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

absl::StatusOr<Descriptor> OpenDescriptor(const std::string& path, int flags) {
  constexpr mode_t kFileMode = 0640;
  int fd;
  do {
    fd = open(path.c_str(), flags | O_CLOEXEC, kFileMode);
  } while (fd < 0 && errno == EINTR);
  if (fd < 0) return OpenError(errno, path, "open");
  return Descriptor(fd);
}

absl::Status WriteAll(int fd, uint64_t offset, absl::string_view bytes, absl::string_view path) {
  while (!bytes.empty()) {
    const ssize_t put = pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (put >= 0) {
      bytes.remove_prefix(static_cast<size_t>(put));
      offset += static_cast<uint64_t>(put);
    } else if (errno != EINTR) {
      return SystemError(errno, path, "write");
    }
  }
  return absl::OkStatus();
}

// btrfs writes changed blocks elsewhere, and so needs room for every write. Only an empty file can
// be made otherwise (ioctl_iflags(2)); where it fails the log's reserve has to do.
void ForbidCopyOnWrite(int fd) {
  struct statfs system;
  if (fstatfs(fd, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC) return;
  int flags = 0;
  if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

// The name that an open file has now; where it has none any more the system says "(deleted)".
std::string NameOf(int fd, const std::string& opened_as) {
  std::error_code unknown;
  const auto name = std::filesystem::read_symlink(absl::StrCat("/proc/self/fd/", fd), unknown);
  return unknown ? opened_as : name.string();
}

// Since Linux 6.13, reading a file's times makes its next write dirty the inode, which a sync may
// then have to write too. So fstat is only for sandboxes that lack statx.
absl::StatusOr<uint64_t> CountLinks(int fd, const std::string& opened_as) {
  struct statx links;
  if (statx(fd, "", AT_EMPTY_PATH, STATX_NLINK, &links) == 0 && (links.stx_mask & STATX_NLINK) != 0)
    return links.stx_nlink;
  struct stat facts;
  if (fstat(fd, &facts) != 0) return SystemError(errno, opened_as, "stat");
  return facts.st_nlink;
}

// What is written to a file without a name is gone with its last descriptor, synced or not.
absl::Status CheckHasName(int fd, const std::string& opened_as) {
  const absl::StatusOr<uint64_t> links = CountLinks(fd, opened_as);
  if (!links.ok() || *links > 0) return links.status();
  return absl::DataLossError(
      absl::StrCat(NameOf(fd, opened_as), ": the file was deleted while in use; its data is lost"));
}

bool IsDirect(uint64_t offset, absl::string_view bytes) {
  const auto address = reinterpret_cast<uintptr_t>(bytes.data());
  return (address | offset | bytes.size()) % kDirectBytes == 0;
}

class PosixFile final : public File {
 public:
  PosixFile(Descriptor fd, std::string path, OpenMode mode)
      : fd_(std::move(fd)), path_(std::move(path)), supports_direct_(mode != OpenMode::kReadOnly) {}

  absl::StatusOr<size_t> Read(uint64_t offset, absl::Span<char> into) override {
    if (absl::Status plain = LeaveDirectMode(); !plain.ok()) return plain;
    size_t done = 0;
    while (done < into.size()) {
      const ssize_t got = pread(fd_.get(), into.data() + done, into.size() - done,
                                static_cast<off_t>(offset + done));
      if (got == 0) break;
      if (got > 0) {
        done += static_cast<size_t>(got);
      } else if (errno != EINTR) {
        return SystemError(errno, path_, "read");
      }
    }
    return done;
  }

  absl::Status Write(uint64_t offset, absl::string_view bytes) override {
    if (absl::Status plain = LeaveDirectMode(); !plain.ok()) return plain;
    is_dirty_ = true;
    return WriteAll(fd_.get(), offset, bytes, path_);
  }

  // Past the page cache and synced by the device's own write (O_DSYNC): one system call and one
  // request in place of two.
  absl::Status WriteSynced(uint64_t offset, absl::string_view bytes) override {
    if (!IsDirect(offset, bytes) || is_dirty_ || !EnterDirectMode())
      return File::WriteSynced(offset, bytes);
    absl::Status written = WriteAll(fd_.get(), offset, bytes, path_);
    if (absl::IsInvalidArgument(written)) {  // EINVAL of open(2): its sectors are larger than ours
      supports_direct_ = false;
      return File::WriteSynced(offset, bytes);
    }
    return written.ok() ? CheckHasName(fd_.get(), path_) : written;
  }

  // Not repeated on EINTR: a sync that did not succeed is never asked again.
  absl::Status SyncData() override {
    if (fdatasync(fd_.get()) != 0) {
      return absl::InternalError(SystemError(errno, path_, "fdatasync").message());
    }
    is_dirty_ = false;
    return CheckHasName(fd_.get(), path_);
  }

  // Unlike fdatasync, it neither commits the journal nor flushes the device's cache. It does
  // consume a write error, which the next fdatasync would then not report.
  absl::Status WriteBack(uint64_t offset, uint64_t bytes) override {
    constexpr unsigned kAndWait =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    if (sync_file_range(fd_.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes),
                        kAndWait) == 0)
      return absl::OkStatus();
    if (errno == ENOSYS || errno == EPERM) return SyncData();  // a sandbox lacks the call
    return absl::InternalError(SystemError(errno, path_, "sync_file_range").message());
  }

  absl::Status Allocate(uint64_t size_bytes) override {
    if (absl::Status plain = LeaveDirectMode(); !plain.ok()) return plain;
    int error;
    do {
      error = posix_fallocate(fd_.get(), 0, static_cast<off_t>(size_bytes));
    } while (error == EINTR);
    if (error != 0) return SystemError(error, path_, "allocate");
    return absl::OkStatus();
  }

  absl::StatusOr<uint64_t> Size() override {
    struct stat facts;
    if (fstat(fd_.get(), &facts) != 0) return SystemError(errno, path_, "stat");
    return static_cast<uint64_t>(facts.st_size);
  }

  absl::Status Truncate(uint64_t size_bytes) override {
    int result;
    do {
      result = ftruncate(fd_.get(), static_cast<off_t>(size_bytes));
    } while (result != 0 && errno == EINTR);
    if (result != 0) return SystemError(errno, path_, "truncate");
    return absl::OkStatus();
  }

 private:
  // Through /proc, so that it is this file whatever it is called by now. The new descriptor
  // replaces the old one, so that a log needs only one.
  absl::Status Reopen(int flags) {
    absl::StatusOr<Descriptor> fd =
        OpenDescriptor(absl::StrCat("/proc/self/fd/", fd_.get()), flags);
    if (!fd.ok())
      return absl::Status(fd.status().code(), absl::StrCat(path_, ": ", fd.status().message()));
    fd_ = *std::move(fd);
    is_direct_ = (flags & O_DIRECT) != 0;
    return absl::OkStatus();
  }

  // Some file systems cannot (tmpfs before Linux 6.6), and then every write is an ordinary one.
  bool EnterDirectMode() {
    if (supports_direct_ && !is_direct_) {
      const absl::Status reopened = Reopen(O_RDWR | O_DIRECT | O_DSYNC);
      supports_direct_ = reopened.ok() || IsDescriptorShortage(reopened);
    }
    return supports_direct_ && is_direct_;
  }

  // An open file must work without a free descriptor. fcntl needs none, but cannot clear O_DSYNC,
  // which makes later writes slower.
  absl::Status LeaveDirectMode() {
    absl::Status reopened = is_direct_ ? Reopen(O_RDWR) : absl::OkStatus();
    if (!IsDescriptorShortage(reopened)) return reopened;
    if (fcntl(fd_.get(), F_SETFL, 0) != 0) return SystemError(errno, path_, "fcntl");
    is_direct_ = false;
    return absl::OkStatus();
  }

  Descriptor fd_;
  const std::string path_;
  bool supports_direct_;
  bool is_direct_ = false;
  bool is_dirty_ = false;  // only this descriptor is sure to learn that such a write has failed
};

// A forked child has the same descriptor, and with it the same lock (flock(2)): closing ours would
// leave the directory locked for as long as the child lives, and a child that tidies up after
// itself must not unlock ours.
class PosixDirectoryLock final : public DirectoryLock {
 public:
  PosixDirectoryLock(Descriptor fd, std::string directory, std::string path)
      : fd_(std::move(fd)), directory_(std::move(directory)), path_(std::move(path)) {}
  ~PosixDirectoryLock() override {
    if (getpid() == owner_) flock(fd_.get(), LOCK_UN);  // fails for what is no descriptor only
  }

  // What cannot be asked (a parent that may not be entered any more) is not taken for gone.
  absl::Status CheckPlace() const override {
    struct stat held, found;
    const bool found_any = stat(path_.c_str(), &found) == 0;
    if (!found_any && errno != ENOENT && errno != ENOTDIR) return absl::OkStatus();
    if (fstat(fd_.get(), &held) != 0) return SystemError(errno, path_, "stat");
    if (found_any && held.st_ino == found.st_ino && held.st_dev == found.st_dev) {
      return absl::OkStatus();
    }
    return absl::DataLossError(
        absl::StrCat(directory_, ": the directory was deleted, moved or replaced while in use (",
                     path_, found_any ? " is another file)" : " is gone)"));
  }

 private:
  const Descriptor fd_;
  const pid_t owner_ = getpid();
  const std::string directory_;
  const std::string path_;  // of the locked file
};

}  // namespace

absl::StatusOr<std::string> PosixFileSystem::AbsolutePath(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (error) return SystemError(error.value(), path, "absolute path");
  return absolute.string();
}

absl::StatusOr<std::unique_ptr<File>> PosixFileSystem::Open(const std::string& path,
                                                            OpenMode mode) {
  const int access = mode == OpenMode::kReadOnly ? O_RDONLY : O_RDWR;
  const int create = mode == OpenMode::kCreate ? O_CREAT | O_TRUNC : 0;
  absl::StatusOr<Descriptor> fd = OpenDescriptor(path, access | create);
  if (!fd.ok()) return fd.status();
  if (mode == OpenMode::kCreate) ForbidCopyOnWrite(fd->get());
  return std::make_unique<PosixFile>(*std::move(fd), path, mode);
}

absl::StatusOr<std::vector<std::string>> PosixFileSystem::List(const std::string& directory) {
  DIR* stream = opendir(directory.c_str());
  if (stream == nullptr) return OpenError(errno, directory, "open directory");
  const absl::Cleanup close_stream = [stream] { closedir(stream); };
  std::vector<std::string> names;
  errno = 0;  // the only way to tell the end from an error
  while (const dirent* found = readdir(stream)) {
    const absl::string_view name = found->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
    errno = 0;
  }
  if (errno != 0) return SystemError(errno, directory, "read directory");
  std::sort(names.begin(), names.end());
  return names;
}

absl::Status PosixFileSystem::Rename(const RenamePaths& paths) {
  if (rename(paths.from.c_str(), paths.to.c_str()) == 0) return absl::OkStatus();
  return SystemError(errno, paths.from, absl::StrCat("rename to ", paths.to));
}

absl::Status PosixFileSystem::Remove(const std::string& path) {
  if (unlink(path.c_str()) != 0) return SystemError(errno, path, "remove");
  return absl::OkStatus();
}

absl::Status PosixFileSystem::MakeDirectory(const std::string& path) {
  constexpr mode_t kDirectoryMode = 0750;
  if (mkdir(path.c_str(), kDirectoryMode) == 0) return absl::OkStatus();
  const int error = errno;
  struct stat facts;
  if (error == EEXIST && stat(path.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode)) {
    return absl::OkStatus();
  }
  return SystemError(error, path, "make directory");
}

absl::Status PosixFileSystem::SyncDirectory(const std::string& path) {
  absl::StatusOr<Descriptor> fd = OpenDescriptor(path, O_RDONLY | O_DIRECTORY);
  if (!fd.ok()) return fd.status();
  if (fsync(fd->get()) != 0) return SystemError(errno, path, "fsync of directory");
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> PosixFileSystem::FreeBytes(const std::string& directory) {
  struct statvfs facts;
  if (statvfs(directory.c_str(), &facts) != 0) return SystemError(errno, directory, "statvfs");
  // "Fields that are undefined for a particular file system are set to 0" (statfs(2)).
  if (facts.f_blocks == 0) {
    return absl::UnimplementedError(
        absl::StrCat(directory, ": the file system does not report its size"));
  }
  constexpr uint64_t kMost = std::numeric_limits<uint64_t>::max();
  uint64_t bytes = 0;  // some that have no end of room say so with numbers whose product overflows
  return __builtin_mul_overflow(uint64_t{facts.f_bavail}, uint64_t{facts.f_frsize}, &bytes) ? kMost
                                                                                            : bytes;
}

absl::StatusOr<std::unique_ptr<DirectoryLock>> PosixFileSystem::LockDirectory(
    const std::string& path) {
  const std::string lock_path = absl::StrCat(path, "/LOCK");
  absl::StatusOr<Descriptor> fd = OpenDescriptor(lock_path, O_RDWR | O_CREAT);
  if (!fd.ok()) return fd.status();
  if (flock(fd->get(), LOCK_EX | LOCK_NB) == 0) {
    return std::make_unique<PosixDirectoryLock>(*std::move(fd), path, lock_path);
  }
  if (errno != EWOULDBLOCK) return SystemError(errno, lock_path, "flock");
  return absl::UnavailableError(absl::StrCat(path, ": the directory is in use by another process (",
                                             lock_path, " is locked)"));
}

}  // namespace blixard::raft
