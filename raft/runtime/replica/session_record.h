// The durable record of whether a replica's requests and snapshots have client sessions.
//
// The log does not show it: any client can commit a request without a session header, and other
// requests can pass for session requests. The record is an empty file in the log's directory,
// SESSIONS-ON or SESSIONS-OFF. A directory of an earlier release has none.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_SESSION_RECORD_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_SESSION_RECORD_H_

#include <string>

#include "absl/status/status.h"
#include "raft/storage/file.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

struct SessionUse {
  std::string directory;      // of the log, which is open
  bool has_sessions = false;  // of the state machine that is to start
  bool has_snapshot = false;  // with a state, so not just the group's initial voters
};

// kFailedPrecondition if the stored requests or the snapshot were written with the other setting.
// Without either, a record of the other setting is deleted. Without a record, only sessions on a
// log whose requests all lack a header are refused.
absl::Status CheckSessionRecord(FileSystem& files, const SessionUse& use, const RecoveredLog& log);

// Call it once the state machine has restored its snapshot, which is evidence too. On a full disk,
// it leaves the record to the next start.
absl::Status WriteSessionRecord(FileSystem& files, const SessionUse& use);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_SESSION_RECORD_H_
