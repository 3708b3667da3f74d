#include "raft/runtime/groups/group_catalog.h"

#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/checksum.h"
#include "raft/runtime/groups/log_generation.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/segment_list.h"
#include "raft/storage/wal_inspection.h"

namespace blixard::raft {
namespace {

constexpr std::array<absl::string_view, 4> kGroupStateNames = {"active", "rejoined", "destroying",
                                                               "destroyed"};
constexpr size_t kMaxGroupRecordBytes = 8192;

std::string EncodeGroupRecord(const GroupCatalog::Record& record) {
  const auto format = [](std::string* text, ReplicaId id) {
    absl::StrAppend(text, static_cast<uint64_t>(id));
  };
  const std::string body = absl::StrCat(absl::StrJoin(record.voters, ",", format), "\n",
                                        record.generation, "\n", record.directory, "\n");
  return absl::StrCat("blixard-group 1\n", PayloadCrc32c(body), "\n", body);
}

std::optional<GroupCatalog::Record> DecodeGroupRecord(absl::string_view text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, absl::MaxSplits('\n', 4));
  if (lines.size() != 5) return std::nullopt;
  GroupCatalog::Record record = {.directory = std::string(absl::StripSuffix(lines[4], "\n"))};
  if (!absl::SimpleAtoi(lines[3], &record.generation)) return std::nullopt;
  for (const absl::string_view word : absl::StrSplit(lines[2], ',', absl::SkipEmpty())) {
    uint64_t id = 0;
    if (absl::SimpleAtoi(word, &id)) record.voters.push_back(ReplicaId{id});
  }
  if (EncodeGroupRecord(record) != text) return std::nullopt;
  return record;
}

absl::StatusOr<bool> HasLogEntries(FileSystem& files, const std::string& directory) {
  const absl::StatusOr<InspectedWal> log =
      InspectWal(files, memory::BufferPool::Default(), directory + "/wal", nullptr);
  if (!log.ok() && !absl::IsNotFound(log.status())) return log.status();
  return log.ok() && log->last.index > LogIndex{0};
}

// Without dots or a final slash. Unlike std::filesystem::canonical, it keeps symbolic links.
std::filesystem::path NormalizeDirectory(const std::filesystem::path& directory) {
  return (directory / "").lexically_normal().parent_path();
}

// Leaves the files that the group's owner has put there.
absl::Status DeleteReplicaFiles(FileSystem& files, const std::string& directory) {
  std::error_code error;
  for (const char* name : {"/snapshots", "/wal", "/HAS_LOG"}) {
    std::filesystem::remove_all(directory + name, error);
    if (error)
      return absl::InternalError(
          absl::StrCat("cannot delete ", directory, name, ": ", error.message()));
  }
  if (!std::filesystem::exists(directory, error)) return absl::OkStatus();
  absl::Status synced = files.SyncDirectory(directory);
  if (!std::filesystem::is_symlink(directory, error))
    std::filesystem::remove(directory, error);  // if it is empty
  return synced;
}

}  // namespace

std::string NameOfGroup(ClusterId id) { return absl::StrCat("group ", static_cast<uint64_t>(id)); }

absl::StatusOr<std::unique_ptr<GroupCatalog>> GroupCatalog::Open(const std::string& directory,
                                                                 ReplicaId self) {
  std::unique_ptr<GroupCatalog> catalog(new GroupCatalog(self));
  FileSystem& files = catalog->files_;
  const absl::StatusOr<std::string> path = files.AbsolutePath(directory);
  if (!path.ok()) return path.status();
  catalog->directory_ = *path;
  if (absl::Status made = MakeDirectories(files, *path); !made.ok()) return made;
  auto lock = files.LockDirectory(*path);
  if (!lock.ok()) return lock.status();
  catalog->lock_ = *std::move(lock);
  const absl::StatusOr<std::vector<std::string>> names = files.List(*path);
  if (!names.ok()) return names.status();
  absl::Status loaded = files.SyncDirectory(*path);  // the last process may have ended before that
  for (const std::string& name : *names) loaded.Update(catalog->Load(name));
  if (loaded.ok()) loaded = catalog->FollowMove();
  if (!loaded.ok()) return loaded;
  for (const auto& [id, record] : catalog->List()) {
    const absl::Status finished =
        record.state == State::kDestroying ? catalog->Destroy(id) : absl::OkStatus();
    LOG_IF(WARNING, !finished.ok())
        << "cannot finish destroying " << NameOfGroup(id) << ": " << finished;
  }
  return catalog;
}

std::string GroupCatalog::PathOf(ClusterId id, State state) const {
  return absl::StrCat(directory_, "/", static_cast<uint64_t>(id), ".",
                      kGroupStateNames.at(static_cast<size_t>(state)));
}

absl::Status GroupCatalog::Load(const std::string& name) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(name, absl::MaxSplits('.', 1));
  const auto* const state = std::ranges::find(kGroupStateNames, parts.second);
  uint64_t id = 0;
  if (state == kGroupStateNames.end() || !absl::SimpleAtoi(parts.first, &id))
    return absl::OkStatus();
  const std::string path = absl::StrCat(directory_, "/", name);
  absl::StatusOr<Record> record = ReadFile(path);
  if (!record.ok()) return record.status();
  if (records_.contains(ClusterId{id}))
    return absl::DataLossError(absl::StrCat("the group record ", path, " is a duplicate"));
  record->state = static_cast<State>(state - kGroupStateNames.begin());
  records_[ClusterId{id}] = *std::move(record);
  return absl::OkStatus();
}

// During a move, records are relative to either place. So PLACE lists both until all are rewritten,
// and the next start completes the move even if the catalog has moved again.
absl::Status GroupCatalog::FollowMove() {
  const std::string path = directory_ + "/PLACE";
  const std::string here = NormalizeDirectory(directory_);
  const auto write_place = [&](const std::string& places) {
    const absl::Status written = WriteFile(path, {.directory = places});
    return written.ok() ? files_.SyncDirectory(directory_) : written;
  };
  const absl::StatusOr<Record> place = ReadFile(path);
  if (absl::IsNotFound(place.status())) {
    absl::Status written = write_place(here);
    if (!absl::IsResourceExhausted(written)) return written;
    LOG(WARNING) << "do not move or copy the catalog before it was opened with free disk space: "
                 << written;
    return absl::OkStatus();
  }
  if (!place.ok() || place->directory == here) return place.status();
  std::vector<std::string> earlier = absl::StrSplit(place->directory, '\0');
  absl::Status status;
  if (std::erase(earlier, here) == 0) status = write_place(place->directory + '\0' + here);
  for (const std::string& from : earlier) {
    if (status.ok()) status = RewriteRecords(from);
  }
  return status.ok() ? write_place(here) : status;
}

absl::Status GroupCatalog::RewriteRecords(const std::string& earlier_place) {
  for (auto [id, record] : List()) {
    const auto relative = NormalizeDirectory(record.directory).lexically_relative(earlier_place);
    record.directory = NormalizeDirectory(directory_ / relative);
    const absl::StatusOr<bool> has_moved = HasMovedTo(id, record.state, record.directory);
    absl::Status status = has_moved.value_or(false) ? Put(id, record) : has_moved.status();
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// In doubt it has: otherwise a copy would write to the original, or delete it.
absl::StatusOr<bool> GroupCatalog::HasMovedTo(ClusterId id, State state,
                                              const std::string& directory) {
  if (state == State::kDestroyed) return true;
  const absl::StatusOr<InspectedWal> log =
      InspectWal(files_, memory::BufferPool::Default(), directory + "/wal", nullptr);
  if (absl::IsNotFound(log.status()))
    return state == State::kDestroying && files_.List(directory).ok();
  if (!log.ok()) return log.status();
  return log->replica == kNoReplica || (log->cluster == id && log->replica == self_);
}

std::map<ClusterId, GroupCatalog::Record> GroupCatalog::List() const {
  const std::lock_guard lock(mutex_);
  return records_;
}

absl::StatusOr<GroupCatalog::Record> GroupCatalog::Find(ClusterId id) const {
  const std::lock_guard lock(mutex_);
  const auto found = records_.find(id);
  if (found == records_.end())
    return absl::NotFoundError(NameOfGroup(id) + " is not in the catalog");
  return found->second;
}

absl::StatusOr<GroupCatalog::Record> GroupCatalog::Admit(ClusterId id, Record wanted) {
  std::error_code error;
  wanted.directory = std::filesystem::absolute(wanted.directory, error);
  if (error) return absl::InvalidArgumentError("directory: " + error.message());
  absl::StatusOr<Record> known = Find(id);
  const State state = known.ok() ? known->state : State::kActive;
  if (state == State::kDestroying)
    return absl::FailedPreconditionError(NameOfGroup(id) +
                                         " is only partly destroyed; destroy it again");
  if (state == State::kDestroyed && !wanted.voters.empty())
    return absl::FailedPreconditionError(
        NameOfGroup(id) + " was destroyed here; to join it again, add it without voters");
  if (known.ok() && state == State::kActive) {
    absl::Status status;
    if (!wanted.voters.empty()) {
      status = CheckHasLog(id, wanted.directory);
    } else if (!known->voters.empty()) {
      known->state = State::kRejoined;
      status = Put(id, *known);  // before a new log exists, which would pass for the lost one
    }
    if (!status.ok()) return status;
  }
  if (known.ok() && known->state != State::kActive) wanted.state = State::kRejoined;
  if (known.ok() && (known->state == State::kRejoined || known->voters.empty()))
    wanted.voters = known->voters;
  const absl::StatusOr<uint64_t> generation = AdmitLog(id, wanted.directory);
  if (!generation.ok()) return generation.status();
  wanted.generation = *generation;
  const std::lock_guard lock(mutex_);
  for (const auto& [other, record] : records_) {
    if (other != id && record.state != State::kDestroyed && record.directory == wanted.directory)
      return absl::FailedPreconditionError(
          absl::StrCat(wanted.directory, " belongs to ", NameOfGroup(other)));
  }
  return wanted;
}

// The lost disk may have returned, and a founder's log needs the voters until its first snapshot.
absl::StatusOr<std::vector<ReplicaId>> GroupCatalog::ComputeVoters(const Record& admitted) {
  if (admitted.state == State::kActive || admitted.voters.empty()) return admitted.voters;
  const absl::StatusOr<bool> has_entries = HasLogEntries(files_, admitted.directory);
  if (!has_entries.ok()) return has_entries.status();
  return *has_entries ? admitted.voters : std::vector<ReplicaId>();
}

// Returns the generation to record. The log's is higher if the record was lost, or after a crash.
absl::StatusOr<uint64_t> GroupCatalog::AdmitLog(ClusterId id, const std::string& directory) {
  const uint64_t latest = Find(id).value_or(Record{}).generation;
  absl::StatusOr<uint64_t> found = ReadLogGeneration(files_, directory);
  if (!found.ok() || *found >= latest) return found;
  absl::StatusOr<bool> has_data = HasSnapshotFile(files_, directory);
  if (has_data.ok() && !*has_data) has_data = HasLogEntries(files_, directory);
  if (!has_data.ok()) return has_data.status();
  if (!*has_data) return latest;
  return absl::DataLossError(absl::StrCat(
      "the log of ", NameOfGroup(id), " in ", directory, " was replaced by generation ", latest,
      ", and may lack acknowledged writes; mount the newer disk, or add "
      "the group without voters in an empty directory"));
}

std::unique_ptr<FileSystem> GroupCatalog::WatchJoin(ClusterId id, const Record& admitted) {
  if (HasSnapshotFile(files_, admitted.directory).value_or(false)) return nullptr;
  Record joined = admitted;
  ++joined.generation;
  return GateFirstSnapshot([this, id, joined] {
    const absl::Status marked = WriteLogGeneration(files_, joined.directory, joined.generation);
    return marked.ok() ? Put(id, joined) : marked;
  });
}

absl::StatusOr<GroupCatalog::Record> GroupCatalog::FindIntact(ClusterId id) {
  absl::StatusOr<Record> record = Find(id);
  if (!record.ok()) return record;
  if (record->is_tombstone())
    return absl::FailedPreconditionError(NameOfGroup(id) + " was destroyed here");
  if (absl::Status found = CheckHasLog(id, record->directory); !found.ok()) return found;
  return record;
}

absl::Status GroupCatalog::CheckHasLog(ClusterId id, const std::string& directory) {
  const absl::StatusOr<std::vector<std::string>> names = files_.List(directory + "/wal");
  if (names.ok() && ListSegments(*names).last > 0) return absl::OkStatus();
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  return absl::DataLossError(absl::StrCat("the log of ", NameOfGroup(id), " is missing from ",
                                          directory, "; mount its disk, or add it without voters"));
}

absl::StatusOr<GroupCatalog::Record> GroupCatalog::ReadFile(const std::string& path) {
  const auto file = files_.Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  std::string text(kMaxGroupRecordBytes, '\0');
  const absl::StatusOr<size_t> size = (*file)->Read(0, absl::MakeSpan(text));
  if (!size.ok()) return size.status();
  std::optional<Record> record = DecodeGroupRecord(absl::string_view(text).substr(0, *size));
  if (record.has_value()) return *std::move(record);
  return absl::DataLossError(absl::StrCat("the catalog file ", path, " is corrupt"));
}

absl::Status GroupCatalog::WriteFile(const std::string& path, const Record& record) {
  const std::string temporary = path + ".tmp";
  const auto file = files_.Open(temporary, OpenMode::kCreate);
  absl::Status status = file.ok() ? (*file)->Write(0, EncodeGroupRecord(record)) : file.status();
  if (status.ok()) status = (*file)->SyncData();
  return status.ok() ? files_.Rename({.from = temporary, .to = path}) : status;
}

absl::Status GroupCatalog::Put(ClusterId id, const Record& record) {
  const Record old = Find(id).value_or(Record{});
  absl::Status status;
  if (old.voters != record.voters || old.directory != record.directory ||
      old.generation != record.generation)
    status = WriteFile(PathOf(id, old.state), record);
  if (status.ok() && old.state != record.state)
    status = files_.Rename({.from = PathOf(id, old.state), .to = PathOf(id, record.state)});
  if (!status.ok()) return status;
  {
    const std::lock_guard lock(mutex_);
    records_[id] = record;
  }
  return files_.SyncDirectory(directory_);
}

// The path may lead to another replica's data by now. Returns null if there is no log.
absl::StatusOr<std::unique_ptr<DirectoryLock>> GroupCatalog::LockOwnLog(
    ClusterId id, const std::string& directory) {
  const std::string path = directory + "/wal";
  if (absl::IsNotFound(files_.List(path).status())) return nullptr;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> lock = files_.LockDirectory(path);
  if (!lock.ok()) return lock;
  const absl::StatusOr<InspectedWal> log =
      InspectWal(files_, memory::BufferPool::Default(), path, nullptr);
  if (absl::IsNotFound(log.status())) return lock;
  if (!log.ok()) return log.status();
  if (log->cluster == id && log->replica == self_) return lock;
  return absl::FailedPreconditionError(
      absl::StrCat("the log in ", directory, " does not show that it belongs to ", NameOfGroup(id),
                   "; move it away, and destroy the group again"));
}

absl::Status GroupCatalog::Destroy(ClusterId id) {
  absl::StatusOr<Record> record = Find(id);
  if (!record.ok()) return record.status();
  // The files of a destroyed group reappear if their disk was not mounted at the time.
  const bool was_destroyed = record->state == State::kDestroyed;
  if (was_destroyed && !CheckHasLog(id, record->directory).ok()) return absl::OkStatus();
  const auto lock = LockOwnLog(id, record->directory);
  if (!lock.ok()) return was_destroyed ? absl::OkStatus() : lock.status();
  record->state = State::kDestroying;
  absl::Status status = Put(id, *record);
  if (status.ok()) status = DeleteReplicaFiles(files_, record->directory);
  record->state = State::kDestroyed;
  return status.ok() ? Put(id, *record) : status;
}

}  // namespace blixard::raft
