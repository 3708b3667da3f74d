// A connection to SQLite, with cached statements and absl::Status for errors.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_CONNECTION_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_CONNECTION_H_

#include <sqlite3.h>

#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::sqlite_kv {

// One row of a result. It and its bytes are valid only during the callback.
class Row {
 public:
  explicit Row(sqlite3_stmt* statement) : statement_(statement) {}
  uint64_t Number(int column) const;
  absl::string_view Bytes(int column) const;

 private:
  sqlite3_stmt* statement_;
};

// For one thread at a time. Every error of SQLite is kInternal, and names the file.
class Connection {
 public:
  using Parameters = std::initializer_list<std::variant<uint64_t, absl::string_view>>;

  // Creates the file if it is missing.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const std::string& path);
  ~Connection();

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Runs statements without caching them, e.g. pragmas.
  absl::Status RunScript(const char* sql);

  // Runs one statement. `sql` must be a literal, because its address is the cache's key.
  absl::Status Run(const char* sql, Parameters parameters = {});
  absl::Status Query(const char* sql, Parameters parameters,
                     absl::FunctionRef<absl::Status(Row)> on_row);

  // Commits what `body` has done, or rolls it back after an error.
  absl::Status Transact(absl::FunctionRef<absl::Status()> body);

  // Syncs the main file, but not the WAL.
  absl::Status SyncFile();

  // Creates a durable copy of one state of the database, as a single file. Not in a transaction.
  absl::Status CopyInto(const std::string& path);

 private:
  explicit Connection(const std::string& path) : path_(path) {}
  absl::Status Check(int code) const;

  const std::string path_;
  sqlite3* handle_ = nullptr;
  std::map<const char*, sqlite3_stmt*> statements_;
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_CONNECTION_H_
