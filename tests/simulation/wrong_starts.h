// Starts that a replica with checkpoints must refuse. They run on copies, so they can be tried at
// every start of a simulated replica, with whatever its log and snapshots are then.
#ifndef BLIXARD_TESTS_SIMULATION_WRONG_STARTS_H_
#define BLIXARD_TESTS_SIMULATION_WRONG_STARTS_H_

#include <string>

#include "raft/core/types.h"
#include "raft/runtime/replica/restore_state.h"
#include "tests/simulation/coverage.h"
#include "tests/simulation/database_checks.h"

namespace blixard::raft {

// `disk` belongs to a database whose last entry is `database`. Tries a wiped Raft directory, an
// older database, another group's database, and a start without ReplicaConfig::checkpoints. Returns
// a violation if one is accepted, or else "".
std::string TryWrongStarts(const DiskState& disk, EntryId database, const DatabaseChecks& checks,
                           Coverage& coverage);

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_WRONG_STARTS_H_
