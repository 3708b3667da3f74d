// The state machine: a map in SQLite. Its commands and their outcomes are text:
//
//   put KEY VALUE   "ok"
//   increment KEY   "ok NUMBER"; a missing key counts as 0
//
// A bad command has the outcome "error: ...", and changes nothing. Only a failure of the database
// is an error, which stops the replica.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "examples/sqlite_kv/database.h"
#include "raft/core/types.h"
#include "raft/runtime/durable_state_machine.h"

namespace blixard::sqlite_kv {

class Store final : public raft::DurableStateMachine {
 public:
  // Creates the database if it is missing.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const std::string& path);

  // Reads this replica's state. Linearizable after raft::AwaitReadable. Thread-safe.
  absl::StatusOr<std::optional<std::string>> Get(absl::string_view key);

  absl::StatusOr<raft::EntryId> ReadLastEntry() override;
  absl::Status Execute(raft::EntryId id, absl::string_view payload,
                       raft::OutcomeRecord& outcomes) override;
  absl::StatusOr<std::string> ReadOutcomes(raft::LogIndex index) override;
  absl::Status Sync(raft::LogIndex prune_through) override;
  std::unique_ptr<raft::StateView> FreezeDatabase() override;
  absl::Status RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) override;

 private:
  explicit Store(std::shared_ptr<Database> database) : database_(std::move(database)) {}

  const std::shared_ptr<Database> database_;  // shared with the views
};

// Splits at the first space.
std::pair<absl::string_view, absl::string_view> SplitFirstWord(absl::string_view text);

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_STORE_H_
