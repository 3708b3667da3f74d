// The state machine: a map in a database, with the commands of commands.h.
//
// A program links one implementation, which also defines the static members: store.cc for SQLite,
// or that of examples/rocksdb_kv. The other files of the server do not depend on the database.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/durable_state_machine.h"

namespace blixard::sqlite_kv {

// Paths are absolute. A database or a backup is a file or a directory.
class Store : public raft::DurableStateMachine {
 public:
  // The database's name in lower case, for the names of the program and its files.
  static const char* const kEngine;
  // For DiskOptions::reserve_bytes. It covers what the database writes after proposals have
  // stopped.
  static const uint64_t kReserveBytes;

  // Creates the database if it is missing.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const std::string& path);

  // Creates a durable database at `path` from a backup, whose content stays unchanged.
  static absl::Status CopyBackup(const std::string& backup, const std::string& path);

  // Reads this replica's state. Linearizable after raft::AwaitReadable. Thread-safe.
  virtual absl::StatusOr<std::optional<std::string>> Get(absl::string_view key) = 0;

  // Creates a durable copy of this replica's state and last entry at `path`, which must not exist.
  // Thread-safe, and all other methods go on meanwhile.
  virtual absl::Status BackUp(const std::string& path) = 0;
};

// For ReadLastEntry. A replica would keep such rows, but new members may never get them.
inline absl::Status RowsWithoutLastEntryError() {
  return absl::FailedPreconditionError(
      "the database has rows but no last entry; to import it, store a last entry and use --restore "
      "(docs/checkpoints.md)");
}

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_
