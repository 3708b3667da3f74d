// The Store in SQLite.
#include "examples/sqlite_kv/store.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/sqlite_kv/commands.h"
#include "examples/sqlite_kv/connection.h"
#include "examples/sqlite_kv/database.h"
#include "examples/sqlite_kv/fields.h"
#include "raft/core/types.h"

namespace blixard::sqlite_kv {
namespace {

constexpr const char* kSchema = R"(
    CREATE TABLE IF NOT EXISTS map (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS outcomes (log_index INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS last_entry (id INTEGER PRIMARY KEY, term INT, log_index INT))";

absl::StatusOr<std::optional<std::string>> FindBytes(Connection& connection, const char* sql,
                                                     Connection::Parameters parameters) {
  std::optional<std::string> found;
  const absl::Status status = connection.Query(sql, parameters, [&](Row row) {
    found = std::string(row.Bytes(0));
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return found;
}

absl::Status SetLastEntry(Connection& connection, raft::EntryId id) {
  return connection.Run("REPLACE INTO last_entry VALUES (1, ?, ?)",
                        {id.term.value, id.index.value});
}

absl::StatusOr<raft::EntryId> FindLastEntry(Connection& connection) {
  raft::EntryId last;
  absl::Status status =
      connection.Query("SELECT term, log_index FROM last_entry", {}, [&](Row row) {
        last = {.term = {row.Number(0)}, .index = {row.Number(1)}};
        return absl::OkStatus();
      });
  if (status.ok() && last == raft::EntryId{}) {
    status = connection.Query("SELECT 1 FROM map LIMIT 1", {},
                              [](Row) { return RowsWithoutLastEntryError(); });
  }
  if (!status.ok()) return status;
  return last;
}

class MapTable final : public Transaction {
 public:
  explicit MapTable(Connection& connection) : connection_(connection) {}

  absl::StatusOr<std::optional<std::string>> Find(absl::string_view key) override {
    return FindBytes(connection_, "SELECT value FROM map WHERE key = ?", {key});
  }

  absl::Status Set(absl::string_view key, absl::string_view value) override {
    return connection_.Run("INSERT INTO map VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = ?2",
                           {key, value});
  }

  absl::Status Scan(RowCallback on_row) {
    constexpr const char* kSql = "SELECT key, value, typeof(key) FROM map ORDER BY key";
    return connection_.Query(kSql, {}, [&](Row row) {
      // Find would miss an imported key of another type here, but not at a new member.
      if (row.Bytes(2) != "blob") return absl::FailedPreconditionError("a key is not a BLOB");
      return on_row(row.Bytes(0), row.Bytes(1));
    });
  }

 private:
  Connection& connection_;
};

// Streams the map from a read transaction, while later entries are applied.
class MapView final : public raft::StateView {
 public:
  explicit MapView(std::shared_ptr<Database> database)
      : database_(std::move(database)), reader_(database_->OpenReader()) {}

  // The reader has kept the WAL from starting over. Without checkpoints, every Store::Sync meets
  // one, so the WAL would grow for ever. The next Store::Sync reports an error.
  ~MapView() override {
    if (reader_.ok()) reader_->reset();
    database_->Sync([](Connection&) { return absl::OkStatus(); }).IgnoreError();
  }

  absl::Status WriteTo(raft::SnapshotSink& sink) override {
    if (!reader_.ok()) return reader_.status();
    return WriteMap(sink, [&](RowCallback on_row) { return MapTable(**reader_).Scan(on_row); });
  }

 private:
  const std::shared_ptr<Database> database_;
  absl::StatusOr<std::unique_ptr<Connection>> reader_;
};

class SqliteStore final : public Store {
 public:
  explicit SqliteStore(std::shared_ptr<Database> database) : database_(std::move(database)) {}

  absl::StatusOr<std::optional<std::string>> Get(absl::string_view key) override {
    return database_->Read([&](Connection& connection) { return MapTable(connection).Find(key); });
  }

  absl::Status BackUp(const std::string& path) override { return database_->BackUp(path); }

  absl::StatusOr<raft::EntryId> ReadLastEntry() override { return database_->Read(FindLastEntry); }

  absl::Status Execute(raft::EntryId id, absl::string_view payload,
                       raft::OutcomeRecord& outcomes) override {
    return database_->Write([&](Connection& connection) {
      absl::Status status = MapTable(connection).RunCommands(payload, outcomes);
      if (status.ok()) status = SetLastEntry(connection, id);
      if (!status.ok()) return status;
      return connection.Run("INSERT INTO outcomes VALUES (?, ?)",
                            {id.index.value, outcomes.bytes()});
    });
  }

  absl::StatusOr<std::string> ReadOutcomes(raft::LogIndex index) override {
    const auto bytes = database_->Read([&](Connection& connection) {
      return FindBytes(connection, "SELECT bytes FROM outcomes WHERE log_index = ?", {index.value});
    });
    if (!bytes.ok()) return bytes.status();
    if (!bytes->has_value()) return absl::NotFoundError("the entry has no outcomes");
    return **bytes;
  }

  absl::Status Sync(raft::LogIndex prune_through) override {
    LOG(INFO) << "sync started";
    const absl::Status status = database_->Sync([&](Connection& connection) {
      return connection.Run("DELETE FROM outcomes WHERE log_index <= ?", {prune_through.value});
    });
    LOG(INFO) << "sync ended: " << status;
    return status;
  }

  std::unique_ptr<raft::StateView> FreezeDatabase() override {
    return std::make_unique<MapView>(database_);
  }

  absl::Status RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) override {
    LOG(INFO) << "install started";
    const absl::Status installed = database_->WriteBulk([&](Connection& connection) {
      const auto insert = [&](absl::string_view key, absl::string_view value) {
        return MapTable(connection).Set(key, value);
      };
      absl::Status status = connection.RunScript("DELETE FROM map; DELETE FROM outcomes");
      if (status.ok()) status = ReadMap(source, insert);
      return status.ok() ? SetLastEntry(connection, last) : status;
    });
    LOG(INFO) << "install ended: " << installed;
    return installed;
  }

 private:
  const std::shared_ptr<Database> database_;  // shared with the views
};

}  // namespace

const char* const Store::kEngine = "sqlite";
const uint64_t Store::kReserveBytes = 64 << 20;

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const std::string& path) {
  absl::StatusOr<std::unique_ptr<Database>> database = Database::Open(path);
  if (!database.ok()) return database.status();
  const absl::Status created =
      (*database)->Write([](Connection& connection) { return connection.RunScript(kSchema); });
  if (!created.ok()) return created;
  return std::make_unique<SqliteStore>(*std::move(database));
}

// A copy of the file alone would miss the WAL of a database that was not closed. SQLite copies
// damaged rows and indexes without an error, so they are checked first.
absl::Status Store::CopyBackup(const std::string& backup, const std::string& path) {
  const absl::StatusOr<std::unique_ptr<Connection>> source = Connection::Open(backup);
  if (!source.ok()) return source.status();
  absl::Status utf8 =
      (*source)->Query("SELECT encoding = 'UTF-8' FROM pragma_encoding", {}, [](Row row) {
        if (row.Number(0) == 1) return absl::OkStatus();
        return absl::FailedPreconditionError(
            "the database's encoding is UTF-16; copy its rows into a database that uses UTF-8");
      });
  if (!utf8.ok()) return utf8;
  const absl::Status checked = (*source)->Query("PRAGMA integrity_check(1)", {}, [](Row row) {
    if (row.Bytes(0) == "ok") return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("the backup is damaged: ", row.Bytes(0)));
  });
  return checked.ok() ? (*source)->CopyInto(path) : checked;
}

}  // namespace blixard::sqlite_kv
