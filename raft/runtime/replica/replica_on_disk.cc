#include "raft/runtime/replica_on_disk.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/configuration_codec.h"
#include "raft/runtime/replica/log_marker.h"
#include "raft/runtime/replica/rival_marker.h"
#include "raft/runtime/replica/running_replica.h"
#include "raft/runtime/replica/session_record.h"
#include "raft/runtime/replica/shortage.h"
#include "raft/runtime/session_planner.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/initial_voters.h"

namespace blixard::raft {
namespace {

WalOptions LogOptions(const ReplicaConfig& config, const DiskOptions& disk) {
  return {.directory = absl::StrCat(disk.directory, "/wal"),
          .cluster = config.cluster,
          .replica = config.id,
          .segment_bytes = disk.segment_bytes,
          .reserve_bytes = disk.reserve_bytes};
}

// The log must take whatever the group agrees on, or its replica would stop there.
absl::Status Validate(const ReplicaConfig& config, const DiskOptions& disk) {
  if (absl::Status valid = config.Validate(); !valid.ok()) return valid;
  if (absl::Status valid = LogOptions(config, disk).Validate(); !valid.ok()) return valid;
  const uint64_t smallest =
      Wal::SmallestSegmentBytes(std::max(config.max_batch_bytes, kMaxEncodedConfigurationBytes));
  if (disk.segment_bytes >= smallest) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("segment_bytes: want at least ", smallest,
                                                 ", as max_batch_bytes is ", config.max_batch_bytes,
                                                 ", got ", disk.segment_bytes));
}

absl::StatusOr<OpenedWal> OpenLog(FileSystem& files, const ReplicaConfig& config,
                                  const DiskOptions& disk, bool is_shared) {
  constexpr uint64_t kFirstSharedSegmentBytes = 64 << 10;
  constexpr uint64_t kMaxSegmentsPerSnapshot = 4;  // each free segment holds a descriptor
  if (absl::Status found = CheckLogIsPresent(files, disk.directory); !found.ok()) return found;
  WalOptions options = LogOptions(config, disk);
  if (is_shared) {
    options.first_segment_bytes = std::min(kFirstSharedSegmentBytes, disk.segment_bytes);
  } else {
    // What a snapshot releases is kept, because a new segment must be filled with zeros first.
    options.max_free_segments +=
        std::min(config.snapshot_bytes / disk.segment_bytes, kMaxSegmentsPerSnapshot);
  }
  absl::StatusOr<OpenedWal> log = Wal::Open(files, memory::BufferPool::Default(), options);
  if (!log.ok()) return log;
  if (absl::Status marked = WriteLogMarker(files, disk.directory); !marked.ok()) return marked;
  LOG_IF(INFO, !is_shared) << "replica " << config.id << " of cluster " << config.cluster << ": "
                           << log->recovered.entries.size() << " entries in " << disk.directory;
  if (!log->recovered.note.empty()) LOG(WARNING) << log->recovered.note;
  return log;
}

absl::StatusOr<std::unique_ptr<SnapshotStore>> OpenSnapshots(FileSystem& files,
                                                             const ReplicaConfig& config,
                                                             const DiskOptions& disk,
                                                             bool is_shared) {
  SnapshotStoreOptions options;
  options.locks = !is_shared;  // every replica locks the log first
  options.directory = absl::StrCat(disk.directory, "/snapshots");
  options.cluster = config.cluster;
  options.writer.reserve_bytes = disk.reserve_bytes / 2;  // the log goes on when snapshots wait
  absl::StatusOr<std::unique_ptr<SnapshotStore>> store =
      SnapshotStore::Open(files, std::move(options));
  if (!store.ok()) return store;
  for (const std::string& damage : (*store)->damage()) LOG(ERROR) << damage;
  return store;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ReplicaOnDisk>> ReplicaOnDisk::Start(
    const ReplicaConfig& config, const DiskOptions& disk, const ReplicaOnDiskParts& parts,
    std::function<void(const absl::Status&)> on_failure) {
  const std::string name =
      absl::StrCat("replica ", static_cast<uint64_t>(config.id), " of cluster ",
                   static_cast<uint64_t>(config.cluster), " in ", disk.directory);
  return ShortageAsStatus(
      name, [&] { return Make(config, disk, parts, std::move(on_failure), nullptr); });
}

absl::StatusOr<std::unique_ptr<ReplicaOnDisk>> ReplicaOnDisk::Make(
    const ReplicaConfig& config, const DiskOptions& disk, const ReplicaOnDiskParts& parts,
    std::function<void(const absl::Status&)> on_failure, SharedRuntime* shared,
    FileSystem* snapshot_files) {
  if (absl::Status valid = Validate(config, disk); !valid.ok()) return valid;
  std::unique_ptr<ReplicaOnDisk> made(new ReplicaOnDisk);
  if (absl::Status there = MakeDirectories(made->files_, disk.directory); !there.ok()) return there;
  absl::StatusOr<OpenedWal> log = OpenLog(made->files_, config, disk, shared != nullptr);
  if (config.checkpoints && absl::IsDataLoss(log.status())) {
    return absl::DataLossError(absl::StrCat(
        log.status().message(), ". Keep the database: it may be newer than any other copy"));
  }
  if (!log.ok()) return log.status();
  made->wal_ = std::move(log->wal);
  const std::string log_directory = LogOptions(config, disk).directory;
  if (absl::Status alone = CheckHasNoRival(made->files_, log_directory); !alone.ok()) return alone;
  if (snapshot_files == nullptr) snapshot_files = &made->files_;
  auto snapshots = OpenSnapshots(*snapshot_files, config, disk, shared != nullptr);
  if (!snapshots.ok()) return snapshots.status();
  made->snapshots_ = *std::move(snapshots);
  const SessionUse sessions = {
      .directory = log_directory,
      .has_sessions = parts.state_machine.AsSessions() != nullptr,
      .has_snapshot = made->snapshots_->newest().value_or(SnapshotMeta{}).last.index > LogIndex{0}};
  if (absl::Status same = CheckSessionRecord(made->files_, sessions, log->recovered); !same.ok())
    return same;
  absl::StatusOr<std::vector<ReplicaId>> voters = config.voters;
  if (!made->snapshots_->newest().has_value()) {
    voters = ResolveInitialVoters(made->files_, log_directory, log->recovered, config.voters);
  }
  if (!voters.ok()) return voters.status();
  if (parts.planner == nullptr) made->default_planner_ = MakeDefaultPlanner(parts.state_machine);
  Planner& planner = parts.planner != nullptr ? *parts.planner : *made->default_planner_;
  const ReplicaParts all = {.storage = *made->wal_,
                            .transport = parts.transport,
                            .planner = planner,
                            .state_machine = parts.state_machine,
                            .snapshots = made->snapshots_.get(),
                            .leadership = parts.leadership};
  ReplicaConfig configured = config;
  // MemberWarnings would object to voters that a MultiRaft has taken from its catalog.
  if (shared != nullptr) configured.voters.clear();
  auto record_and_report = [&files = made->files_, log_directory,
                            report = std::move(on_failure)](const absl::Status& failure) {
    const absl::Status recorded = RecordRival(files, log_directory, failure);
    LOG_IF(ERROR, !recorded.ok()) << recorded;
    if (report) report(failure);
  };
  auto replica = RunningReplica::Make(configured, all, std::move(log->recovered),
                                      std::move(record_and_report), shared, &*voters);
  if (!replica.ok()) return replica.status();
  made->replica_ = *std::move(replica);
  if (absl::Status noted = WriteSessionRecord(made->files_, sessions); !noted.ok()) return noted;
  return made;
}

}  // namespace blixard::raft
