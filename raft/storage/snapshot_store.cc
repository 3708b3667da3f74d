#include "raft/storage/snapshot_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/storage/descriptor_shortage.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/snapshot_directory.h"
#include "raft/storage/snapshot_format.h"

namespace blixard::raft {
namespace {

constexpr absl::string_view kUnfinishedSuffix = ".unfinished";
constexpr absl::string_view kDamagedSuffix = ".damaged";

// Whether the file's content, not the disk, is to blame.
bool IsDamage(const absl::Status& status) { return absl::IsDataLoss(status); }

}  // namespace

absl::Status SnapshotStoreOptions::Validate() const {
  if (directory.empty()) {
    return absl::InvalidArgumentError("snapshots: directory: want a path, got \"\"");
  }
  if (writer.chunk_bytes < kMinSnapshotChunkBytes || writer.chunk_bytes > kMaxSnapshotChunkBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("snapshots: chunk_bytes: want ", kMinSnapshotChunkBytes, " to ",
                     kMaxSnapshotChunkBytes, ", got ", writer.chunk_bytes));
  }
  if (writer.max_pending_bytes < writer.chunk_bytes) {
    return absl::InvalidArgumentError(absl::StrCat("snapshots: max_pending_bytes: want at least ",
                                                   writer.chunk_bytes, ", one chunk, got ",
                                                   writer.max_pending_bytes));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<SnapshotStore>> SnapshotStore::Open(FileSystem& files,
                                                                   SnapshotStoreOptions options) {
  absl::Status status = options.Validate();
  if (!status.ok()) return status;
  absl::StatusOr<std::string> directory = files.AbsolutePath(options.directory);
  if (!directory.ok()) return directory.status();
  options.directory = *std::move(directory);
  status = files.MakeDirectory(options.directory);
  // Nothing of value may stand in a directory whose own name could vanish.
  if (status.ok()) status = files.SyncDirectory(ParentOf(options.directory));
  if (!status.ok()) return status;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> lock =
      options.locks ? files.LockDirectory(options.directory) : nullptr;
  if (!lock.ok()) return lock.status();
  std::unique_ptr<SnapshotStore> store(
      new SnapshotStore(files, std::move(options), *std::move(lock)));
  status = store->Recover();
  if (!status.ok()) return status;
  return store;
}

SnapshotStore::SnapshotStore(FileSystem& files, SnapshotStoreOptions options,
                             std::unique_ptr<DirectoryLock> lock)
    : files_(files), options_(std::move(options)), lock_(std::move(lock)) {}

absl::Status SnapshotStore::CheckPlace() const {
  if (lock_ != nullptr) return lock_->CheckPlace();
  if (!absl::IsNotFound(files_.FreeBytes(options_.directory).status())) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(options_.directory, ": the directory was deleted or moved while in use"));
}

absl::Status SnapshotStore::Recover() {
  const absl::StatusOr<std::vector<std::string>> names = files_.List(options_.directory);
  if (!names.ok()) return names.status();
  if (absl::Status swept = SweepNames(*names); !swept.ok()) return swept;
  for (const EntryId& last : SnapshotsAmong(*names)) {
    kept_.push_back({.last = last, .configuration = {}});
  }
  if (absl::Status checked = CheckAll(); !checked.ok()) return checked;
  // Whoever finds a snapshot here may empty the log behind it, so its name has to be durable: the
  // process before this one may have ended, or failed, between rename and sync.
  if (absl::Status synced = files_.SyncDirectory(options_.directory); !synced.ok()) return synced;
  return Prune();
}

// Files that were never finished go, and damaged ones beyond those kept to look at.
absl::Status SnapshotStore::SweepNames(const std::vector<std::string>& names) {
  size_t damaged = 0;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const bool surplus = absl::EndsWith(*name, kDamagedSuffix) && ++damaged > kKeptDamaged;
    if (!surplus && !absl::EndsWith(*name, kUnfinishedSuffix)) continue;
    if (absl::Status removed = files_.Remove(PathOf(*name)); !removed.ok()) return removed;
  }
  return absl::OkStatus();
}

// Reads the newest through; of the others header and footer, as they may have to serve when time
// is short.
absl::Status SnapshotStore::CheckAll() {
  bool newest = true;
  for (size_t place = 0; place < kept_.size();) {
    absl::StatusOr<std::unique_ptr<SnapshotReader>> reader = OpenFile(kept_[place].last);
    absl::Status status = reader.status();
    if (status.ok() && newest) status = (*reader)->Verify();
    if (IsDamage(status)) {
      if (absl::Status moved = SetAside(place, status); !moved.ok()) return moved;
      continue;
    }
    if (!status.ok()) return status;
    kept_[place] = (*reader)->meta();
    newest = false;
    ++place;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<SnapshotReader>> SnapshotStore::OpenFile(const EntryId& last) const {
  return OpenSnapshot({.files = files_, .path = options_.directory, .cluster = options_.cluster},
                      last);
}

absl::Status SnapshotStore::RenameToDamaged(const EntryId& last) {
  const std::string path = PathOf(SnapshotFileName(last));
  return files_.Rename({.from = path, .to = absl::StrCat(path, kDamagedSuffix)});
}

absl::Status SnapshotStore::SetAside(size_t place, const absl::Status& reason) {
  const std::string name = SnapshotFileName(kept_[place].last);
  absl::Status status = RenameToDamaged(kept_[place].last);
  if (status.ok()) status = files_.SyncDirectory(options_.directory);
  if (!status.ok()) return status;
  kept_.erase(kept_.begin() + static_cast<std::ptrdiff_t>(place));
  const std::string instead =
      place < kept_.size()
          ? absl::StrCat("falling back to the snapshot at index ", kept_[place].last.index.value,
                         ", which needs the log from that index")
          : std::string("there is no older snapshot, so recovery needs the log from index 1");
  damage_.push_back(absl::StrCat("snapshot ", PathOf(name),
                                 " is damaged and set aside: ", reason.message(), "; ", instead));
  return absl::OkStatus();
}

std::vector<std::string> SnapshotStore::damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

std::optional<SnapshotMeta> SnapshotStore::newest() const {
  const std::lock_guard lock(mutex_);
  if (kept_.empty()) return std::nullopt;
  return kept_.front();
}

std::optional<EntryId> SnapshotStore::newest_full() const {
  const std::lock_guard lock(mutex_);
  const auto full = std::ranges::find(kept_, false, &SnapshotMeta::is_checkpoint);
  return full == kept_.end() ? std::nullopt : std::optional(full->last);
}

bool SnapshotStore::HasThrough(LogIndex index) const {
  const std::lock_guard lock(mutex_);
  return index <= (kept_.empty() ? LogIndex{0} : kept_.front().last.index);
}

std::optional<SnapshotMeta> SnapshotStore::NewestOf(const Stretch& entries) const {
  const std::lock_guard lock(mutex_);
  for (const SnapshotMeta& kept : kept_) {  // newest first
    if (kept.last.index <= entries.after) break;
    if (kept.last.index <= entries.through) return kept;
  }
  return std::nullopt;
}

std::optional<EntryId> SnapshotStore::fallback() const {
  const std::lock_guard lock(mutex_);
  if (kept_.size() < 2) return std::nullopt;
  return kept_[1].last;
}

absl::StatusOr<std::unique_ptr<SnapshotWriter>> SnapshotStore::Create(const SnapshotMeta& meta) {
  const absl::Status checked = CheckConfiguration(meta.configuration);
  if (!checked.ok()) return checked;
  std::string path;
  {
    const std::lock_guard lock(mutex_);
    if (!status_.ok()) return status_;
    path = PathOf(absl::StrCat(SnapshotFileName(meta.last), ".", ++files_made_, kUnfinishedSuffix));
  }
  absl::StatusOr<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kCreate);
  if (!file.ok()) return Keep(file.status());
  SnapshotWriter::Place place{
      .adopt = [this, path, meta] { return Adopt(path, meta); },
      .abandon = [this, path](const absl::Status& failure) { Abandon(path, failure); },
      // A system that does not tell is not taken for full.
      .free_bytes = [this] { return files_.FreeBytes(options_.directory).value_or(UINT64_MAX); },
      .open = [this, path] { return files_.Open(path, OpenMode::kReadOnly); }};
  return std::make_unique<SnapshotWriter>(
      *std::move(file),
      SnapshotHeader{
          .cluster = options_.cluster, .meta = meta, .chunk_bytes = options_.writer.chunk_bytes},
      std::move(place), options_.writer);
}

absl::Status SnapshotStore::Adopt(const std::string& path, const SnapshotMeta& meta) {
  const std::lock_guard lock(adopt_mutex_);
  if (absl::Status failure = status(); !failure.ok()) return failure;
  return Keep(Insert(path, meta));
}

absl::Status SnapshotStore::Insert(const std::string& path, const SnapshotMeta& meta) {
  absl::Status status = files_.Rename({.from = path, .to = PathOf(SnapshotFileName(meta.last))});
  if (!status.ok()) return status;
  const absl::Status synced = files_.SyncDirectory(options_.directory);
  if (IsDescriptorShortage(synced)) {
    Withdraw(meta.last);
    return synced;
  }
  std::unique_lock lock(mutex_);
  // Final whatever it says, as every failed sync.
  status_.Update(synced);
  if (!status_.ok()) return status_;
  const auto older = [](const SnapshotMeta& kept, const SnapshotMeta& added) {
    return kept.last.index > added.last.index ||
           (kept.last.index == added.last.index && kept.last.term > added.last.term);
  };
  const auto place = std::lower_bound(kept_.begin(), kept_.end(), meta, older);
  if (place != kept_.end() && place->last == meta.last) {
    *place = meta;
  } else {
    kept_.insert(place, meta);
  }
  lock.unlock();
  status = SetAsideUnreadable(meta.last);
  return status.ok() ? Prune() : status;
}

// Removes a snapshot whose name was not synced, because nothing would prune it. One that has
// overwritten a known snapshot of the same entry stays in its place.
void SnapshotStore::Withdraw(const EntryId& last) {
  const auto is_same = [&](const auto& known) { return known.last == last; };
  if (std::ranges::any_of(kept_, is_same) || std::ranges::any_of(unreadable_, is_same)) return;
  files_.Remove(PathOf(SnapshotFileName(last))).IgnoreError();  // else the next Open adopts it
}

// The renames need no sync: a file that comes back after a crash is older than its replacement.
absl::Status SnapshotStore::SetAsideUnreadable(const EntryId& replacement) {
  std::vector<EntryId> replaced;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(unreadable_, [&](const Unreadable& one) {
      if (one.last.index < replacement.index) replaced.push_back(one.last);
      return one.last.index <= replacement.index;  // the same entry: it was overwritten
    });
  }
  if (replaced.empty()) return absl::OkStatus();
  for (const EntryId& last : replaced) {
    absl::Status renamed = RenameToDamaged(last);
    if (!renamed.ok() && !absl::IsNotFound(renamed)) return renamed;
  }
  absl::StatusOr<std::vector<std::string>> names = files_.List(options_.directory);
  if (!names.ok()) return names.status();
  // Unfinished files may be in use.
  std::erase_if(*names,
                [](const std::string& name) { return !absl::EndsWith(name, kDamagedSuffix); });
  return SweepNames(*names);
}

void SnapshotStore::MarkUnreadable(const EntryId& last, const absl::Status& reason) {
  const std::lock_guard adopting(adopt_mutex_);
  const std::lock_guard lock(mutex_);
  if (std::erase_if(kept_, [&](const SnapshotMeta& kept) { return kept.last == last; }) == 0)
    return;
  unreadable_.push_back(
      {.last = last,
       .error = absl::DataLossError(absl::StrCat("snapshot ", PathOf(SnapshotFileName(last)),
                                                 " is unreadable: ", reason.message()))});
}

// Only after the directory was synced: the old ones go when the new one is there to stay.
absl::Status SnapshotStore::Prune() {
  while (kept_.size() > kKept) {
    const EntryId oldest = kept_.back().last;
    {
      const std::lock_guard lock(mutex_);
      kept_.pop_back();
    }
    absl::Status removed = files_.Remove(PathOf(SnapshotFileName(oldest)));
    if (!removed.ok()) return removed;
  }
  return absl::OkStatus();
}

void SnapshotStore::Abandon(const std::string& path, const absl::Status& failure) {
  Keep(failure).IgnoreError();
  files_.Remove(path).IgnoreError();  // else the next Open removes it
}

absl::Status SnapshotStore::Keep(absl::Status status) {
  if (IsDescriptorShortage(status)) return status;
  const std::lock_guard lock(mutex_);
  if (!absl::IsResourceExhausted(status)) status_.Update(status);
  return status;
}

absl::StatusOr<std::unique_ptr<SnapshotReader>> SnapshotStore::Open(const EntryId& last) const {
  {
    const std::lock_guard lock(mutex_);
    for (const Unreadable& one : unreadable_) {
      if (one.last == last) return one.error;
    }
  }
  return OpenFile(last);
}

absl::Status SnapshotStore::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

std::string SnapshotStore::PathOf(const std::string& name) const {
  return absl::StrCat(options_.directory, "/", name);
}

}  // namespace blixard::raft
