#include "raft/runtime/replica/restore_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/feature_level.h"
#include "raft/runtime/snapshots/snapshot_access.h"
#include "raft/storage/log_continuation.h"

namespace blixard::raft {
namespace {

// The database often lies beside the log, where emptying the directory would delete it.
const char* DatabaseAdvice(const DiskState& disk) {
  return disk.checkpoints ? ". Keep the database until then: it may be the only copy" : "";
}

// The core hands out an entry only once it is durable in the local log (RaftLog::Applicable). So no
// crash leaves the database with an entry that the log lacks, unless a snapshot covers it.
bool AccountsFor(const DiskState& disk, EntryId database) {
  const EntryId snapshot = disk.snapshot->last;
  if (database == snapshot) return true;
  if (database.index < disk.log.base.index) return database.term <= disk.log.base.term;
  return Continues(disk.log, database) &&
         (database.index < snapshot.index || Continues(disk.log, snapshot));
}

// Returns the last entry of the state machine's database, or {}.
absl::StatusOr<EntryId> OpenDatabase(const DiskState& disk, StateMachine& state_machine) {
  if (disk.snapshot->is_checkpoint && !disk.checkpoints) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the snapshot at index ", disk.snapshot->last.index.value,
        " is a checkpoint, whose state is in a database; set ReplicaConfig::checkpoints"));
  }
  absl::StatusOr<EntryId> last = SnapshotAccess::Open(state_machine, disk.checkpoints);
  if (!last.ok() || AccountsFor(disk, *last)) return last;
  return absl::DataLossError(absl::StrCat(
      "the database's last entry, index ", last->index.value, " of term ", last->term.value,
      ", is not in the log, which ends at index ", LastOf(disk.log).index.value,
      "; put back this replica's latest directory, never an older copy, or replace the replica "
      "while a quorum runs",
      DatabaseAdvice(disk)));
}

absl::Status RestoreMachine(const DiskState& disk, StateMachine& state_machine) {
  if (disk.snapshot->last.index == LogIndex{0}) return absl::OkStatus();  // the beginning: no data
  const FeatureLevel& level = disk.snapshot->configuration.feature_level;
  absl::Status understood =
      CheckKnown({.raft = kNewestRaftLevel, .state_machine = state_machine.newest_level()}, level);
  if (!understood.ok()) return understood;
  absl::StatusOr<std::unique_ptr<SnapshotSource>> source = disk.open_snapshot(disk.snapshot->last);
  if (!source.ok()) return source.status();
  absl::Status restored = SnapshotAccess::Restore(state_machine, *disk.snapshot, **source);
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
                     "snapshot or replace the replica, starting from an empty directory",
                     DatabaseAdvice(disk)));
  }
  const EntryId last = disk.snapshot->last;
  if (last.index < log.base.index) {
    return absl::DataLossError(
        absl::StrCat("the log is compacted up to index ", log.base.index.value,
                     ", but the latest snapshot is at index ", last.index.value,
                     ", so entries are missing; restore the snapshot or replace the replica, "
                     "starting from an empty directory",
                     DatabaseAdvice(disk)));
  }
  const absl::StatusOr<EntryId> database = OpenDatabase(disk, state_machine);
  if (!database.ok()) return database.status();
  if (absl::Status restored = RestoreMachine(disk, state_machine); !restored.ok()) return restored;
  if (!Continues(log, last)) {
    if (absl::Status replaced = ReplaceLog(last, disk.storage, log); !replaced.ok()) {
      return replaced;
    }
  }
  log.entries.erase(log.entries.begin(), log.entries.begin() + (last.index - log.base.index));
  log.hard_state.commit = std::max({log.hard_state.commit, last.index, database->index});
  return RestoredLog{.hard_state = log.hard_state,
                     .snapshot = *std::move(disk.snapshot),
                     .entries = std::move(log.entries),
                     .applied = last.index,
                     .founding_mark = log.founding_mark};
}

}  // namespace blixard::raft
