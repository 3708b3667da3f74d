#include "examples/sqlite_kv/database.h"

namespace blixard::sqlite_kv {
namespace {

// Changes a page, since SQLite neither writes nor syncs a transaction that changes nothing.
//
// It also follows every step that empties the WAL. The next writer would otherwise restart the WAL,
// which syncs. Before SQLite 3.51.3, a restart beside a WAL checkpoint can even corrupt the file
// (sqlite.org/wal.html#walresetbug).
absl::Status TouchPage(Connection& connection) {
  return connection.Run(
      "INSERT INTO touches VALUES (1, 1) ON CONFLICT DO UPDATE SET count = count + 1");
}

absl::Status EnterWalMode(Connection& writer) {
  const absl::Status status = writer.RunScript(R"(
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA wal_autocheckpoint = 0;
      PRAGMA secure_delete = OFF;  -- Debian's default overwrites freed pages
      PRAGMA cache_size = -16384;  -- KiB
      CREATE TABLE IF NOT EXISTS touches (id INTEGER PRIMARY KEY, count INTEGER NOT NULL))");
  return status.ok() ? TouchPage(writer) : status;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Database>> Database::Open(const std::string& path) {
  absl::StatusOr<std::unique_ptr<Connection>> writer = Connection::Open(path);
  if (!writer.ok()) return writer.status();
  if (absl::Status entered = EnterWalMode(**writer); !entered.ok()) return entered;
  std::unique_ptr<Database> database(new Database(path, *std::move(writer)));
  if (absl::Status opened = database->OpenSyncer(); !opened.ok()) return opened;
  return database;
}

absl::Status Database::OpenSyncer() {
  absl::StatusOr<std::unique_ptr<Connection>> opened = Connection::Open(path_);
  if (!opened.ok()) return opened.status();
  syncer_ = *std::move(opened);
  return syncer_->RunScript(R"(
      PRAGMA synchronous = FULL;
      PRAGMA journal_size_limit = 536870912;  -- a WAL that starts over is cut to 512 MiB
      PRAGMA wal_autocheckpoint = 0;
      PRAGMA secure_delete = OFF;
      SELECT count FROM touches  -- opens the WAL)");
}

absl::Status Database::Write(Body body) {
  const std::lock_guard lock(writer_mutex_);
  return writer_->Transact([&] { return body(*writer_); });
}

// A rollback journal writes new pages once, and the WAL twice. SQLite refuses to leave WAL mode
// while a reader is open; the transaction then goes through the WAL, and is just as atomic.
absl::Status Database::WriteBulk(Body body) {
  const std::lock_guard sync_lock(sync_mutex_);
  const std::lock_guard lock(writer_mutex_);
  syncer_.reset();
  writer_->RunScript("PRAGMA synchronous = FULL; PRAGMA journal_mode = DELETE").IgnoreError();
  absl::Status status = writer_->Transact([&] { return body(*writer_); });
  sync_status_.Update(EnterWalMode(*writer_));
  sync_status_.Update(OpenSyncer());
  status.Update(sync_status_);
  return status;
}

// A failed sync may have dropped its pages, so a second one could succeed without them.
absl::Status Database::Sync(Body body) {
  const std::lock_guard lock(sync_mutex_);
  if (sync_status_.ok()) sync_status_ = CheckpointAndCommit(body);
  return sync_status_;
}

absl::Status Database::CheckpointAndCommit(Body body) {
  Connection& connection = *syncer_;

  // Does most of the work while writes go on. SQLite itself syncs the main file only after it has
  // copied the whole WAL, which those writes prevent.
  absl::Status status = connection.RunScript("PRAGMA wal_checkpoint(PASSIVE)");
  if (status.ok()) status = connection.SyncFile();
  if (!status.ok()) return status;

  // The WAL can start over only if no write comes between its checkpoint and the next commit.
  const std::lock_guard lock(writer_mutex_);
  status = connection.RunScript("PRAGMA wal_checkpoint(PASSIVE)");
  if (!status.ok()) return status;

  // Only this commit promises durability: beside a reader, a WAL checkpoint may not sync at all.
  return connection.Transact([&] {
    const absl::Status touched = TouchPage(connection);
    return touched.ok() ? body(connection) : touched;
  });
}

// It waits for WriteBulk, because outside WAL mode a reader would block that commit.
absl::StatusOr<std::unique_ptr<Connection>> Database::OpenReader() {
  const std::lock_guard lock(writer_mutex_);
  absl::StatusOr<std::unique_ptr<Connection>> reader = Connection::Open(path_);
  if (!reader.ok()) return reader;
  // The first read, not BEGIN, fixes what a transaction sees.
  const absl::Status begun = (*reader)->RunScript("BEGIN; SELECT count FROM touches");
  if (!begun.ok()) return begun;
  return reader;
}

// After its transaction, the connection still keeps WriteBulk from leaving WAL mode.
absl::Status Database::BackUp(const std::string& path) {
  const absl::StatusOr<std::unique_ptr<Connection>> reader = OpenReader();
  const absl::Status ended = reader.ok() ? (*reader)->RunScript("COMMIT") : reader.status();
  return ended.ok() ? (*reader)->CopyInto(path) : ended;
}

}  // namespace blixard::sqlite_kv
