// The invariants of all databases of a world. SafetyChecks cannot compare their states, because a
// database is ahead of the applied index during a replay.
#ifndef BLIXARD_TESTS_SIMULATION_DATABASE_CHECKS_H_
#define BLIXARD_TESTS_SIMULATION_DATABASE_CHECKS_H_

#include <cstdint>
#include <map>
#include <vector>

#include "raft/core/types.h"
#include "tests/simulation/kv_state_machine.h"
#include "tests/simulation/safety_checks.h"
#include "tests/simulation/virtual_database.h"

namespace blixard::raft {

class DatabaseChecks {
 public:
  // Violations go to `checks`.
  explicit DatabaseChecks(SafetyChecks& checks) : checks_(checks) {}

  struct Execution {
    EntryId id;
    DatabaseState state;  // after the entry
    std::vector<KvCommand> fresh;
  };
  // An entry is about to be committed to a database that holds `before`.
  void OnExecute(ReplicaId replica, const VirtualDatabase::Content& before, Execution execution);

  // An entry was executed or replayed, and gave outcomes with that checksum.
  struct Applied {
    LogIndex index;
    uint32_t outcomes_crc32c = 0;
  };
  void OnApplied(ReplicaId replica, const Applied& applied,
                 const VirtualDatabase::Content& database);

  // A full snapshot is taken or restored.
  void OnFullSnapshot(ReplicaId replica, LogIndex index, const DatabaseState& state);

  // The requests that took effect by that entry.
  std::vector<KvCommand> FreshAt(LogIndex index) const;
  // The last entry before `index` that reached the databases, or {}.
  EntryId ExecutedBefore(LogIndex index) const;

 private:
  DatabaseState StateAt(LogIndex index) const;

  SafetyChecks& checks_;
  std::map<LogIndex, Execution> executions_;  // the first of each entry, on any replica
  std::map<LogIndex, uint32_t> outcomes_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_DATABASE_CHECKS_H_
