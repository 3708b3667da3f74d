#include "examples/sqlite_kv/store.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "examples/sqlite_kv/fields.h"
#include "raft/runtime/pass_through_planner.h"

namespace blixard::sqlite_kv {
namespace {

constexpr const char* kSchema = R"(
    CREATE TABLE IF NOT EXISTS map (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS outcomes (log_index INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS last_entry (id INTEGER PRIMARY KEY, term INT, log_index INT))";

// A snapshot's fields are this name, each key and its value, and an empty key.
constexpr absl::string_view kSnapshotFormat = "sqlite_kv 1";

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

absl::StatusOr<std::optional<std::string>> FindValue(Connection& connection,
                                                     absl::string_view key) {
  return FindBytes(connection, "SELECT value FROM map WHERE key = ?", {key});
}

absl::Status SetValue(Connection& connection, absl::string_view key, absl::string_view value) {
  return connection.Run("INSERT INTO map VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = ?2",
                        {key, value});
}

absl::Status SetLastEntry(Connection& connection, raft::EntryId id) {
  return connection.Run("REPLACE INTO last_entry VALUES (1, ?, ?)",
                        {id.term.value, id.index.value});
}

absl::StatusOr<std::string> Increment(Connection& connection, absl::string_view key) {
  const absl::StatusOr<std::optional<std::string>> value = FindValue(connection, key);
  if (!value.ok()) return value.status();
  int64_t number = 0;
  if (!absl::SimpleAtoi(value->value_or("0"), &number) || number == INT64_MAX) {
    return "error: the value is not an integer, or would overflow";
  }
  const std::string sum = absl::StrCat(number + 1);
  if (absl::Status set = SetValue(connection, key, sum); !set.ok()) return set;
  return "ok " + sum;
}

absl::StatusOr<std::string> RunCommand(Connection& connection, absl::string_view command) {
  const auto [verb, arguments] = SplitFirstWord(command);
  const auto [key, value] = SplitFirstWord(arguments);
  if (verb == "increment" && !key.empty() && value.empty()) return Increment(connection, key);
  if (verb != "put" || key.empty()) return "error: want put KEY VALUE or increment KEY";
  if (absl::Status set = SetValue(connection, key, value); !set.ok()) return set;
  return "ok";
}

absl::Status RunCommands(Connection& connection, absl::string_view payload,
                         raft::OutcomeSink& outcomes) {
  raft::PassThroughReader commands(payload);
  for (size_t position = 0;; ++position) {
    const absl::StatusOr<std::optional<absl::string_view>> command = commands.Next();
    if (!command.ok() || !command->has_value()) return command.status();
    const absl::StatusOr<std::string> outcome = RunCommand(connection, **command);
    if (!outcome.ok()) return outcome.status();
    outcomes.Set(position, *outcome);
  }
}

// The order of the keys gives the same bytes on every replica, which the file's pages would not.
absl::Status WriteMap(Connection& connection, FieldWriter fields) {
  const auto write_row = [&](Row row) {
    const absl::Status status = fields.Write(row.Bytes(0));
    return status.ok() ? fields.Write(row.Bytes(1)) : status;
  };
  absl::Status status = fields.Write(kSnapshotFormat);
  if (status.ok()) status = connection.Query("SELECT * FROM map ORDER BY key", {}, write_row);
  if (status.ok()) status = fields.Write("");
  return status.ok() ? fields.Finish() : status;
}

absl::Status ReadMap(Connection& connection, FieldReader fields) {
  std::string format, key, value;
  if (absl::Status read = fields.Read(format); !read.ok()) return read;
  if (format != kSnapshotFormat) return absl::DataLossError("snapshot: unknown format");
  absl::Status status = fields.Read(key);
  while (status.ok() && !key.empty()) {
    status = fields.Read(value);
    if (status.ok()) status = SetValue(connection, key, value);
    if (status.ok()) status = fields.Read(key);
  }
  return status.ok() ? fields.Finish() : status;
}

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
    return reader_.ok() ? WriteMap(**reader_, FieldWriter(sink)) : reader_.status();
  }

 private:
  const std::shared_ptr<Database> database_;
  absl::StatusOr<std::unique_ptr<Connection>> reader_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const std::string& path) {
  absl::StatusOr<std::unique_ptr<Database>> database = Database::Open(path);
  if (!database.ok()) return database.status();
  const absl::Status created =
      (*database)->Write([](Connection& connection) { return connection.RunScript(kSchema); });
  if (!created.ok()) return created;
  return std::unique_ptr<Store>(new Store(*std::move(database)));
}

absl::StatusOr<std::optional<std::string>> Store::Get(absl::string_view key) {
  return database_->Read([&](Connection& connection) { return FindValue(connection, key); });
}

absl::StatusOr<raft::EntryId> Store::ReadLastEntry() {
  raft::EntryId last;
  const absl::Status status = database_->Read([&](Connection& connection) {
    return connection.Query("SELECT term, log_index FROM last_entry", {}, [&](Row row) {
      last = {.term = {row.Number(0)}, .index = {row.Number(1)}};
      return absl::OkStatus();
    });
  });
  if (!status.ok()) return status;
  return last;
}

absl::Status Store::Execute(raft::EntryId id, absl::string_view payload,
                            raft::OutcomeRecord& outcomes) {
  return database_->Write([&](Connection& connection) {
    absl::Status status = RunCommands(connection, payload, outcomes);
    if (status.ok()) status = SetLastEntry(connection, id);
    if (!status.ok()) return status;
    return connection.Run("INSERT INTO outcomes VALUES (?, ?)", {id.index.value, outcomes.bytes()});
  });
}

absl::StatusOr<std::string> Store::ReadOutcomes(raft::LogIndex index) {
  const auto bytes = database_->Read([&](Connection& connection) {
    return FindBytes(connection, "SELECT bytes FROM outcomes WHERE log_index = ?", {index.value});
  });
  if (!bytes.ok()) return bytes.status();
  if (!bytes->has_value()) return absl::NotFoundError("the entry has no outcomes");
  return **bytes;
}

absl::Status Store::Sync(raft::LogIndex prune_through) {
  LOG(INFO) << "sync started";
  const absl::Status status = database_->Sync([&](Connection& connection) {
    return connection.Run("DELETE FROM outcomes WHERE log_index <= ?", {prune_through.value});
  });
  LOG(INFO) << "sync ended: " << status;
  return status;
}

std::unique_ptr<raft::StateView> Store::FreezeDatabase() {
  return std::make_unique<MapView>(database_);
}

absl::Status Store::RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) {
  LOG(INFO) << "install started";
  const absl::Status installed = database_->WriteBulk([&](Connection& connection) {
    absl::Status status = connection.RunScript("DELETE FROM map; DELETE FROM outcomes");
    if (status.ok()) status = ReadMap(connection, FieldReader(source));
    return status.ok() ? SetLastEntry(connection, last) : status;
  });
  LOG(INFO) << "install ended: " << installed;
  return installed;
}

std::pair<absl::string_view, absl::string_view> SplitFirstWord(absl::string_view text) {
  return absl::StrSplit(text, absl::MaxSplits(' ', 1));
}

}  // namespace blixard::sqlite_kv
