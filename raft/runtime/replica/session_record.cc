#include "raft/runtime/replica/session_record.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/core/entry.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/sessions/entry_time.h"

namespace blixard::raft {
namespace {

std::string SessionRecordPath(const std::string& directory, bool has_sessions) {
  return absl::StrCat(directory, has_sessions ? "/SESSIONS-ON" : "/SESSIONS-OFF");
}

bool HasSessionRequest(const Entry& entry) {
  if (entry.type != EntryType::kCommand) return false;
  absl::string_view payload = entry.payload.view();
  if (TakeEntryTime(payload).has_value()) return true;
  PassThroughReader reader(payload);
  while (const auto request = reader.Next().value_or(std::nullopt)) {
    if (DecodeSessionRequest(*request).ok()) return true;
  }
  return false;
}

absl::Status SessionChangeError(const SessionUse& use, const std::string& record) {
  return absl::FailedPreconditionError(absl::StrCat(
      "the stored data was written ", use.has_sessions ? "without" : "with",
      " client sessions, but the state machine has ", use.has_sessions ? "them" : "none",
      ", so it would misread that data. Start it as before, or delete ", record,
      " if only a wrapper of the state machine has changed"));
}

}  // namespace

absl::Status CheckSessionRecord(FileSystem& files, const SessionUse& use, const RecoveredLog& log) {
  const bool has_requests = std::ranges::contains(log.entries, EntryType::kCommand, &Entry::type);
  const std::string other = SessionRecordPath(use.directory, !use.has_sessions);
  absl::Status found = files.Open(other, OpenMode::kReadOnly).status();
  if (found.ok()) {
    if (has_requests || use.has_snapshot) return SessionChangeError(use, other);
    const absl::Status removed = files.Remove(other);
    return removed.ok() ? files.SyncDirectory(use.directory) : removed;
  }
  if (!absl::IsNotFound(found)) return found;
  if (!use.has_sessions || use.has_snapshot || !has_requests) return absl::OkStatus();
  const std::string own = SessionRecordPath(use.directory, use.has_sessions);
  found = files.Open(own, OpenMode::kReadOnly).status();
  if (!absl::IsNotFound(found)) return found;
  if (std::ranges::any_of(log.entries, HasSessionRequest)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the state machine has client sessions, but no request in the log has a session header, so "
      "it would skip them all. Start it without sessions, or create the empty file ",
      own, " if it has always had them"));
}

absl::Status WriteSessionRecord(FileSystem& files, const SessionUse& use) {
  const std::string path = SessionRecordPath(use.directory, use.has_sessions);
  if (files.Open(path, OpenMode::kReadOnly).ok()) return absl::OkStatus();
  absl::Status written = files.Open(path, OpenMode::kCreate).status();
  if (written.ok()) written = files.SyncDirectory(use.directory);
  return absl::IsResourceExhausted(written) ? absl::OkStatus() : written;
}

}  // namespace blixard::raft
