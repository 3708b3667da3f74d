// An SQLite database whose transactions become durable only in Sync. Independent of the schema.
//
// It uses WAL mode with synchronous=NORMAL, so a power failure loses only the latest transactions;
// OFF could corrupt the file. SQLite's automatic WAL checkpoint is off, because it syncs. The WAL
// therefore grows until the next Sync, by a few pages per transaction.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_H_

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "examples/sqlite_kv/connection.h"

namespace blixard::sqlite_kv {

// Thread-safe. No other process may use the file.
class Database {
 public:
  using Body = absl::FunctionRef<absl::Status(Connection&)>;

  static absl::StatusOr<std::unique_ptr<Database>> Open(const std::string& path);

  // Calls `body` with a connection, between transactions, and returns its result.
  auto Read(const auto& body) {
    const std::lock_guard lock(writer_mutex_);
    return body(*writer_);
  }

  // Runs `body` as one transaction, without a sync.
  absl::Status Write(Body body);

  // As Write, for a transaction of gigabytes. It may sync.
  absl::Status WriteBulk(Body body);

  // Commits `body`, makes all transactions durable, and lets the WAL start over unless a reader is
  // open. Other calls wait only for its last step. Once it has failed, it always fails.
  absl::Status Sync(Body body);

  // Returns a reader: a connection that keeps seeing the current state until it is destroyed.
  absl::StatusOr<std::unique_ptr<Connection>> OpenReader();

  // Creates a durable copy of one state at `path`. Other calls go on meanwhile, as beside a reader.
  absl::Status BackUp(const std::string& path);

 private:
  Database(const std::string& path, std::unique_ptr<Connection> writer)
      : path_(path), writer_(std::move(writer)) {}

  absl::Status OpenSyncer();
  absl::Status CheckpointAndCommit(Body body);

  const std::string path_;
  std::mutex sync_mutex_;     // taken before writer_mutex_
  absl::Status sync_status_;  // guarded by sync_mutex_
  // Stays open, so that Sync cannot fail for lack of file descriptors.
  std::unique_ptr<Connection> syncer_;  // guarded by sync_mutex_
  std::mutex writer_mutex_;
  const std::unique_ptr<Connection> writer_;  // guarded by writer_mutex_
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_DATABASE_H_
