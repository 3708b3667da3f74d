// Log entries and snapshots of feature levels 0 and 1, as version 0.7.0 wrote them. No encoder of
// these formats remains, so the files in testdata/ must never change.
//
// Each line of a file is one event. Bytes are in Base64.
//   limits NODES VMS REQUESTS CHECKPOINT_INTERVAL   the machine's options, on the first line
//   level LEVEL                                     the group's feature level rises
//   entry INDEX DIGEST BYTES                        an entry, and the state's digest after it
//   snapshot BYTES                                  a snapshot of the current state
//   retry OUTCOME REQUEST                           a request that the current state remembers
#ifndef BLIXARD_TESTS_SCHEDULER_REPLICATED_STORED_HISTORY_H_
#define BLIXARD_TESTS_SCHEDULER_REPLICATED_STORED_HISTORY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/core/types.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::scheduler {

struct StoredHistory {
  struct Retry {
    std::string request;
    Outcome outcome;
  };
  struct Entry {
    raft::LogIndex index;
    uint32_t group_level = 0;
    std::string payload;
    // These describe the state after the entry. Most entries have only the digest.
    std::string digest;
    std::string snapshot;
    std::vector<Retry> retries;
  };

  PlacementOptions options;
  std::vector<Entry> entries;
};

// Reads testdata/NAME.txt. CHECKs that it is well-formed.
StoredHistory ReadStoredHistory(absl::string_view name);

void Replay(const StoredHistory::Entry& entry, PlacementStateMachine& machine);

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_REPLICATED_STORED_HISTORY_H_
