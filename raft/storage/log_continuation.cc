#include "raft/storage/log_continuation.h"

#include "absl/strings/str_cat.h"

namespace blixard::raft {

EntryId LastOf(const RecoveredLog& log) {
  return log.entries.empty() ? log.base : log.entries.back().id();
}

bool Continues(const RecoveredLog& log, EntryId snapshot) {
  if (snapshot.index < log.base.index || snapshot.index > LastOf(log).index) return false;
  if (snapshot.index == log.base.index) return snapshot.term == log.base.term;
  return log.entries[snapshot.index - log.base.index - 1].term == snapshot.term;
}

absl::Status CheckMayReplace(EntryId snapshot, const RecoveredLog& log) {
  if (snapshot.index >= log.hard_state.commit) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the snapshot at index ", snapshot.index.value, ", term ", snapshot.term.value,
      " conflicts with the log, which is committed up to index ", log.hard_state.commit.value,
      "; check that the snapshot belongs to this replica"));
}

absl::Status ReplaceLog(EntryId snapshot, LogStorage& storage, RecoveredLog& log) {
  if (absl::Status allowed = CheckMayReplace(snapshot, log); !allowed.ok()) return allowed;
  HardState& hard_state = log.hard_state;
  if (hard_state.term < snapshot.term) hard_state = {.term = snapshot.term};
  hard_state.commit = snapshot.index;
  absl::Status replaced = storage.InstallSnapshot(snapshot, hard_state);
  log.base = snapshot;
  log.entries.clear();
  return replaced;
}

}  // namespace blixard::raft
