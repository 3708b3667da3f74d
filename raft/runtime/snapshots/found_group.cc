// The log is written first, and the snapshot last. Without the snapshot, RestoreState refuses both
// an empty log, which lacks a database's last entry, and the new one, which is compacted.
#include "raft/runtime/found_group.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/configuration.h"
#include "raft/core/feature_level.h"
#include "raft/core/snapshot_meta.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/groups/log_generation.h"
#include "raft/runtime/snapshot_stream.h"
#include "raft/runtime/snapshots/snapshot_access.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/log_continuation.h"
#include "raft/storage/restored_log.h"
#include "raft/storage/snapshot_store.h"
#include "raft/storage/wal.h"
#include "raft/storage/wal_inspection.h"

namespace blixard::raft {
namespace {

// As small as a MultiRaft's first segment. Any other replica extends it when it starts.
constexpr uint64_t kFoundingSegmentBytes = 64 << 10;

class UnpacedSink final : public SnapshotSink {
 public:
  explicit UnpacedSink(SnapshotWriter& writer) : writer_(writer) {}

  absl::Status Write(absl::string_view bytes) override {
    constexpr size_t kMaxWriteBytes = 64 << 10;  // the writer holds only a few MiB
    absl::Status status;
    for (size_t at = 0; status.ok() && at < bytes.size(); at += kMaxWriteBytes) {
      status = writer_.Write(bytes.substr(at, kMaxWriteBytes));
      if (status.ok()) status = writer_.WriteSome(SIZE_MAX).status();
    }
    return status;
  }

 private:
  SnapshotWriter& writer_;
};

absl::Status CheckFoundingOptions(const FoundingOptions& options) {
  if (options.cluster == ClusterId{0})
    return absl::InvalidArgumentError("cluster: want > 0, got 0");
  if (options.id == kNoReplica) return absl::InvalidArgumentError("id: want > 0, got 0");
  if (options.directory.empty()) return absl::InvalidArgumentError("directory: required");
  return absl::OkStatus();
}

absl::StatusOr<SnapshotMeta> PlanFirstSnapshot(ReplicaId founder, StateMachine& machine) {
  const bool has_database = machine.AsDurable() != nullptr;
  const absl::StatusOr<EntryId> last = SnapshotAccess::Open(machine, /*checkpoints=*/has_database);
  if (!last.ok()) return last.status();
  // A deleted database would match a mark of {}.
  if (has_database && *last == EntryId{}) {
    return absl::FailedPreconditionError(
        "the database has no last entry; to import it, store term 1 and index 1 as its last entry");
  }
  const absl::StatusOr<EntryId> start = ComputeRestoredStart(*last, absl::Now());
  if (!start.ok()) return start.status();
  std::random_device random;
  const Configuration configuration = {
      .voters = {founder},
      .feature_level = {.raft = kNewestRaftLevel, .state_machine = machine.newest_level()},
      .identity = GroupIdentity{std::uniform_int_distribution<uint64_t>(1)(random)}};
  return SnapshotMeta{
      .last = *start, .configuration = configuration, .is_checkpoint = has_database};
}

absl::Status CheckHasNoReplicaData(FileSystem& files, const std::string& directory) {
  const absl::StatusOr<bool> has_snapshot = HasSnapshotFile(files, directory);
  if (!has_snapshot.ok()) return has_snapshot.status();
  const absl::StatusOr<InspectedWal> log =
      InspectWal(files, memory::BufferPool::Default(), directory + "/wal", nullptr);
  if (!log.ok() && !absl::IsNotFound(log.status())) return log.status();
  const bool may_have_entries = log.ok() && (!log->sound() || log->last != log->base);
  if (!*has_snapshot && !may_have_entries) return absl::OkStatus();
  return absl::AlreadyExistsError(absl::StrCat(
      directory, " already holds a replica's data; found the group in an empty directory"));
}

// A refused start or an earlier attempt may have left the log of another cluster or replica.
absl::Status DeleteEmptyLog(FileSystem& files, const std::string& directory) {
  const std::string log = directory + "/wal";
  if (absl::Status made = MakeDirectories(files, log); !made.ok()) return made;
  const absl::StatusOr<std::unique_ptr<DirectoryLock>> lock = files.LockDirectory(log);
  if (!lock.ok()) return lock.status();
  if (absl::Status empty = CheckHasNoReplicaData(files, directory); !empty.ok()) return empty;
  const absl::StatusOr<std::vector<std::string>> names = files.List(log);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name == "LOCK") continue;
    absl::Status removed = files.Remove(absl::StrCat(log, "/", name));
    if (!removed.ok()) return removed;
  }
  return files.SyncDirectory(log);
}

absl::Status WriteFirstSnapshot(FileSystem& files, const FoundingOptions& options,
                                const SnapshotMeta& meta, StateMachine& machine) {
  const auto store = SnapshotStore::Open(
      files, {.directory = options.directory + "/snapshots", .cluster = options.cluster});
  if (!store.ok()) return store.status();
  const auto writer = (*store)->Create(meta);
  if (!writer.ok()) return writer.status();
  UnpacedSink sink(**writer);
  const absl::Status written = SnapshotAccess::FreezeForFounding(machine, meta)->WriteTo(sink);
  return written.ok() ? (*writer)->Commit() : written;
}

}  // namespace

absl::Status FoundGroup(FileSystem& files, const FoundingOptions& options, StateMachine& machine) {
  if (absl::Status valid = CheckFoundingOptions(options); !valid.ok()) return valid;
  const absl::StatusOr<SnapshotMeta> meta = PlanFirstSnapshot(options.id, machine);
  if (!meta.ok()) return meta.status();
  absl::Status status = MakeDirectories(files, options.directory);
  if (status.ok()) status = DeleteEmptyLog(files, options.directory);
  // Prunes no outcomes, so that the database still fits the log that it came from.
  if (status.ok() && meta->is_checkpoint) status = machine.AsDurable()->Sync({});
  if (!status.ok()) return status;
  absl::StatusOr<OpenedWal> log = Wal::Open(files, memory::BufferPool::Default(),
                                            {.directory = options.directory + "/wal",
                                             .cluster = options.cluster,
                                             .replica = options.id,
                                             .segment_bytes = kFoundingSegmentBytes});
  if (!log.ok()) return log.status();
  status = ReplaceLog(meta->last, *log->wal, log->recovered);
  return status.ok() ? WriteFirstSnapshot(files, options, *meta, machine) : status;
}

}  // namespace blixard::raft
