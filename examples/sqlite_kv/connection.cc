#include "examples/sqlite_kv/connection.h"

#include <cstddef>

#include "absl/strings/str_cat.h"

namespace blixard::sqlite_kv {
namespace {

// A connection that opens can meet the brief lock of another that closes.
constexpr int kBusyTimeoutMs = 60'000;

int Bind(sqlite3_stmt* statement, int position, uint64_t number) {
  return sqlite3_bind_int64(statement, position, static_cast<sqlite3_int64>(number));
}

// A null pointer would bind NULL instead of an empty blob.
int Bind(sqlite3_stmt* statement, int position, absl::string_view bytes) {
  return sqlite3_bind_blob64(statement, position, bytes.empty() ? "" : bytes.data(), bytes.size(),
                             SQLITE_STATIC);
}

}  // namespace

uint64_t Row::Number(int column) const {
  return static_cast<uint64_t>(sqlite3_column_int64(statement_, column));
}

absl::string_view Row::Bytes(int column) const {
  const auto* const data = static_cast<const char*>(sqlite3_column_blob(statement_, column));
  return {data, static_cast<size_t>(sqlite3_column_bytes(statement_, column))};
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const std::string& path) {
  std::unique_ptr<Connection> connection(new Connection(path));
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  const int code = sqlite3_open_v2(path.c_str(), &connection->handle_, kFlags, nullptr);
  if (code != SQLITE_OK) return connection->Check(code);
  sqlite3_busy_timeout(connection->handle_, kBusyTimeoutMs);
  return connection;
}

Connection::~Connection() {
  for (const auto& [sql, statement] : statements_) sqlite3_finalize(statement);
  sqlite3_close(handle_);
}

absl::Status Connection::RunScript(const char* sql) {
  return Check(sqlite3_exec(handle_, sql, nullptr, nullptr, nullptr));
}

absl::Status Connection::Run(const char* sql, Parameters parameters) {
  return Query(sql, parameters, [](Row) { return absl::OkStatus(); });
}

absl::Status Connection::Query(const char* sql, Parameters parameters,
                               absl::FunctionRef<absl::Status(Row)> on_row) {
  sqlite3_stmt*& statement = statements_[sql];
  absl::Status status;
  if (statement == nullptr) {
    status = Check(sqlite3_prepare_v2(handle_, sql, -1, &statement, nullptr));
  }
  int position = 0;
  for (const auto& parameter : parameters) {
    const auto bind = [&](auto value) { return Bind(statement, ++position, value); };
    if (status.ok()) status = Check(std::visit(bind, parameter));
  }
  while (status.ok()) {
    const int code = sqlite3_step(statement);
    if (code == SQLITE_DONE) break;
    status = code == SQLITE_ROW ? on_row(Row(statement)) : Check(code);
  }
  sqlite3_reset(statement);
  return status;
}

absl::Status Connection::Transact(absl::FunctionRef<absl::Status()> body) {
  absl::Status status = Run("BEGIN IMMEDIATE");
  if (status.ok()) status = body();
  if (status.ok()) status = Run("COMMIT");
  if (!status.ok()) Run("ROLLBACK").IgnoreError();  // after some errors, SQLite has done so itself
  return status;
}

absl::Status Connection::SyncFile() {
  sqlite3_file* file = nullptr;
  const int code = sqlite3_file_control(handle_, "main", SQLITE_FCNTL_FILE_POINTER, &file);
  return Check(code == SQLITE_OK ? file->pMethods->xSync(file, SQLITE_SYNC_NORMAL) : code);
}

// Only recent versions of SQLite sync the copy themselves.
absl::Status Connection::CopyInto(const std::string& path) {
  if (absl::Status copied = Run("VACUUM INTO CAST(? AS TEXT)", {path}); !copied.ok()) return copied;
  const absl::StatusOr<std::unique_ptr<Connection>> copy = Open(path);
  return copy.ok() ? (*copy)->SyncFile() : copy.status();
}

absl::Status Connection::Check(int code) const {
  if (code == SQLITE_OK) return absl::OkStatus();
  const bool has_details = sqlite3_errcode(handle_) == code;
  return absl::InternalError(
      absl::StrCat(path_, ": ", has_details ? sqlite3_errmsg(handle_) : sqlite3_errstr(code)));
}

}  // namespace blixard::sqlite_kv
