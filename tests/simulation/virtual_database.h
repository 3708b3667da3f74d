// The database of a simulated machine. It outlives the process, and keeps only a prefix of its
// unsynced transactions when the machine loses power.
#ifndef BLIXARD_TESTS_SIMULATION_VIRTUAL_DATABASE_H_
#define BLIXARD_TESTS_SIMULATION_VIRTUAL_DATABASE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/types.h"
#include "tests/simulation/kv_state_machine.h"

namespace blixard::raft {

// The replicated part of a database, which a full snapshot holds.
struct DatabaseState {
  KvValues values = {};
  uint64_t history = 0;  // a checksum of all executed entries, with their feature levels

  bool operator==(const DatabaseState&) const = default;
};

class VirtualDatabase {
 public:
  struct Transaction {
    EntryId last = {};
    DatabaseState state = {};
    std::optional<std::string> outcomes = {};  // a restore has none, and deletes all others
  };

  struct Content {
    EntryId last = {};
    DatabaseState state = {};
    std::map<LogIndex, std::string> outcomes = {};
    LogIndex restored_at = {};  // of the latest restore
  };

  // The error of an injected failure.
  static absl::Status Error() { return absl::UnavailableError("database: disk I/O error"); }

  const Content& content() const { return current_; }

  void Commit(Transaction transaction);
  // As Commit, unless a failure is due. A failed transaction may have taken effect.
  absl::Status TryCommit(Transaction transaction);
  // Deletes the outcomes through that index, and makes everything durable. A failure does neither.
  absl::Status Sync(LogIndex prune_through);

  // Returns the number of lost transactions.
  size_t LosePower(memory::SplitMix& random);

  // The `calls`-th next call fails; 0: none. An even count lets the failed transaction take effect.
  void FailCommit(uint64_t calls);
  void FailSync(uint64_t calls) { syncs_until_failure_ = calls; }

  // The failures that this process has been told of.
  struct Failures {
    std::optional<LogIndex> entry = {};
    bool sync = false;

    bool any() const { return entry.has_value() || sync; }
  };
  const Failures& failures() const { return failures_; }
  void StartProcess() { failures_ = {}; }

 private:
  Content current_;
  Content durable_;
  std::vector<Transaction> unsynced_;
  uint64_t commits_until_failure_ = 0;
  bool keeps_failed_commit_ = false;
  uint64_t syncs_until_failure_ = 0;
  Failures failures_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_VIRTUAL_DATABASE_H_
