#include "examples/rocksdb_kv/instance.h"

#include <rocksdb/env.h>
#include <rocksdb/utilities/backup_engine.h>

#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/posix_file.h"

namespace blixard::rocksdb_kv {
namespace {

namespace fs = std::filesystem;

absl::Status CheckFile(const std::error_code& error, const fs::path& path) {
  if (!error) return absl::OkStatus();
  return absl::InternalError(absl::StrCat(path.string(), ": ", error.message()));
}

// The first sync keeps the link from outliving its directory in a power failure.
absl::Status PointLinkAt(const fs::path& root, uint64_t number) {
  raft::PosixFileSystem files;
  std::error_code error;
  fs::remove(root / "next", error);
  fs::create_symlink(std::to_string(number), root / "next", error);
  absl::Status status = CheckFile(error, root);
  if (status.ok()) status = files.SyncDirectory(root);
  if (status.ok()) status = files.Rename({.from = root / "next", .to = root / "current"});
  return status.ok() ? files.SyncDirectory(root) : status;
}

absl::Status CopyAndSync(const fs::path& from, const fs::path& to) {
  std::error_code error;
  if (fs::copy_file(from, to, error)) {
    fs::permissions(to, fs::perms::owner_write, fs::perm_options::add, error);
  }
  if (error) return CheckFile(error, from);
  const auto file = raft::PosixFileSystem().Open(to, raft::OpenMode::kExisting);
  return file.ok() ? (*file)->SyncData() : file.status();
}

absl::Status CopyPlainDirectory(const fs::path& from, const fs::path& to) {
  const auto names = raft::PosixFileSystem().List(from);
  if (!names.ok()) return names.status();
  absl::Status status;
  for (const std::string& name : *names) {
    if (status.ok()) status = CopyAndSync(from / name, to / name);
  }
  return status;
}

// The engine syncs the files that it restores.
absl::Status RestoreVerified(const fs::path& from, const fs::path& to) {
  rocksdb::BackupEngineReadOnly* opened = nullptr;
  rocksdb::Status status = rocksdb::BackupEngineReadOnly::Open(rocksdb::BackupEngineOptions(from),
                                                               rocksdb::Env::Default(), &opened);
  const std::unique_ptr<rocksdb::BackupEngineReadOnly> engine(opened);
  if (status.ok()) status = engine->RestoreDBFromLatestBackup(to, to);
  if (!status.IsCorruption() && !status.IsNotFound()) return Check(status);
  return absl::DataLossError("the backup is damaged: " + status.ToString());
}

}  // namespace

absl::Status Check(const rocksdb::Status& status) {
  return status.ok() ? absl::OkStatus() : absl::InternalError(status.ToString());
}

absl::StatusOr<std::shared_ptr<Instance>> Instance::Open(const fs::path& root) {
  raft::PosixFileSystem files;
  if (absl::Status made = raft::MakeDirectories(files, root); !made.ok()) return made;
  const auto names = files.List(root);
  if (!names.ok()) return names.status();
  std::error_code error;
  if (names->empty()) fs::create_symlink("0", root / "current", error);
  const std::string current = fs::read_symlink(root / "current", error);
  uint64_t number = 0;
  if (!absl::SimpleAtoi(current, &number)) {
    return absl::DataLossError(root.string() + "/current must be a link to a numbered directory");
  }
  auto instance = std::make_shared<Instance>(root, number);
  absl::Status status = instance->OpenDatabase();
  if (status.ok()) status = files.SyncDirectory(root);  // a crash may have interrupted PointLinkAt
  if (!status.ok()) return status;
  for (const std::string& name : *names) {
    if (name != "current" && name != current) fs::remove_all(root / name, error);
    if (error) return CheckFile(error, root / name);
  }
  return instance;
}

absl::Status Instance::Copy(const fs::path& from, const fs::path& root) {
  raft::PosixFileSystem files;
  std::error_code error;
  const bool is_plain = fs::exists(from / "CURRENT", error);
  if (!is_plain && !fs::exists(from / "meta", error)) {
    return absl::FailedPreconditionError(from.string() + " is not a RocksDB directory or backup");
  }
  absl::Status status = raft::MakeDirectories(files, root / "0");
  if (status.ok())
    status = is_plain ? CopyPlainDirectory(from, root / "0") : RestoreVerified(from, root / "0");
  if (status.ok()) status = files.SyncDirectory(root / "0");
  return status.ok() ? PointLinkAt(root, 0) : status;
}

Instance::Instance(fs::path root, uint64_t number) : root_(std::move(root)), number_(number) {}

Instance::~Instance() {
  db_.reset();
  std::error_code ignored;  // the next Open tries again
  if (is_obsolete_) fs::remove_all(directory(), ignored);
}

absl::StatusOr<std::shared_ptr<Instance>> Instance::Replace(
    absl::FunctionRef<absl::Status(rocksdb::DB&)> fill) {
  auto next = std::make_shared<Instance>(root_, number_ + 1);
  absl::Status status = next->OpenDatabase();
  if (status.ok()) status = fill(next->db());
  if (status.ok()) status = Check(next->db().Flush({}));
  next->is_obsolete_ = !status.ok();
  // If this step fails, the link may name either instance, so both stay.
  if (status.ok()) status = PointLinkAt(root_, next->number_);
  if (!status.ok()) return status;
  is_obsolete_ = true;
  return next;
}

// A rocksdb::Checkpoint would have no checksum over its files, and would consist of hard links.
absl::Status Instance::BackUp(const fs::path& to) {
  rocksdb::BackupEngine* opened = nullptr;
  const rocksdb::Status status = rocksdb::BackupEngine::Open(rocksdb::BackupEngineOptions(to),
                                                             rocksdb::Env::Default(), &opened);
  const std::unique_ptr<rocksdb::BackupEngine> engine(opened);
  return Check(status.ok() ? engine->CreateNewBackup(db_.get()) : status);
}

fs::path Instance::directory() const { return root_ / std::to_string(number_); }

absl::Status Instance::OpenDatabase() {
  rocksdb::Options options;
  options.create_if_missing = true;
  // By default every table stays open, beyond the usual limit of 1,024 descriptors.
  options.max_open_files = 256;
  rocksdb::DB* db = nullptr;
  const absl::Status opened = Check(rocksdb::DB::Open(options, directory(), &db));
  db_.reset(db);
  return opened;
}

}  // namespace blixard::rocksdb_kv
