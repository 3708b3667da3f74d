#include "raft/runtime/replica/restore_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/feature_level.h"
#include "raft/storage/log_continuation.h"

namespace blixard::raft {
namespace {

absl::Status RestoreMachine(const DiskState& disk, StateMachine& state_machine) {
  if (disk.snapshot->last.index == LogIndex{0}) return absl::OkStatus();  // the beginning: no data
  const FeatureLevel& level = disk.snapshot->configuration.feature_level;
  absl::Status understood =
      CheckKnown({.raft = kNewestRaftLevel, .state_machine = state_machine.newest_level()}, level);
  if (!understood.ok()) return understood;
  absl::StatusOr<std::unique_ptr<SnapshotSource>> source = disk.open_snapshot(disk.snapshot->last);
  if (!source.ok()) return source.status();
  absl::Status restored = state_machine.Restore(**source);
  if (restored.ok() && level.raft > 0) state_machine.SetLevel(level);
  return restored;
}

}  // namespace

absl::StatusOr<RestoredLog> RestoreState(DiskState disk, StateMachine& state_machine) {
  RecoveredLog& log = disk.log;
  if (!disk.snapshot.has_value()) disk.snapshot = {.last = {}, .configuration = disk.bootstrap};
  if (disk.snapshot->configuration.IsEmpty() && !log.entries.empty()) {
    return absl::DataLossError(
        absl::StrCat("the log has ", log.entries.size(),
                     " entries, but the snapshot with its membership is missing; restore the "
                     "snapshot or replace the replica, starting from an empty directory"));
  }
  const EntryId last = disk.snapshot->last;
  if (last.index < log.base.index) {
    return absl::DataLossError(
        absl::StrCat("the log is compacted up to index ", log.base.index.value,
                     ", but the latest snapshot is at index ", last.index.value,
                     ", so entries are missing; restore the snapshot or replace the replica, "
                     "starting from an empty directory"));
  }
  if (absl::Status restored = RestoreMachine(disk, state_machine); !restored.ok()) return restored;
  if (!Continues(log, last)) {
    if (absl::Status replaced = ReplaceLog(last, disk.storage, log); !replaced.ok()) {
      return replaced;
    }
  }
  log.entries.erase(log.entries.begin(), log.entries.begin() + (last.index - log.base.index));
  log.hard_state.commit = std::max(log.hard_state.commit, last.index);
  return RestoredLog{.hard_state = log.hard_state,
                     .snapshot = *std::move(disk.snapshot),
                     .entries = std::move(log.entries),
                     .applied = last.index,
                     .founding_mark = log.founding_mark};
}

}  // namespace blixard::raft
