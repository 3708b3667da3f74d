// Finds the bugs that make replicas diverge, in a unit test of any framework:
//
//   absl::Status status = CheckStateMachine({
//       .create = [] {
//         const auto counter = std::make_shared<Counter>();
//         return CheckedReplica{.state_machine = counter,
//                               .read = [counter] { return absl::StrCat(counter->value()); }};
//       },
//       .next_request = [](memory::SplitMix& random, FeatureLevel) {
//         return absl::StrCat("add ", random.Below(10));
//       }});
//
// On one thread, without a network or a Replica, it does what state_machine.h and planner.h allow:
// batches of any size, plans that are never committed, new leaders, replicas that lag, views that
// are written after further entries, restores, failing snapshot streams, restarts and a rising
// feature level; for a DurableStateMachine also checkpoints, pruning and replay. After every entry
// and restore, it compares the replica's outcomes, reads and saved bytes with those of a reference
// replica, which only applies the log. It cannot find data races.
#ifndef BLIXARD_RAFT_TESTING_STATE_MACHINE_CHECKER_H_
#define BLIXARD_RAFT_TESTING_STATE_MACHINE_CHECKER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "memory_optimization/linking/abseil_guard.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/feature_level.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/state_machine.h"

namespace blixard::raft {

struct AppliedRequest {
  std::string request;
  std::string outcome;
  FeatureLevel level;  // that the leader had applied when it planned the request
};

// The embedder's part of one replica. Both pointers may share one object. For the members of an
// object, use the aliasing constructor: `.planner = {parts, &parts->planner}`.
struct CheckedReplica {
  std::shared_ptr<StateMachine> state_machine{};
  std::shared_ptr<Planner> planner{};  // null: MakeDefaultPlanner, whose time stands still
  // Optional. Called after each entry and restore, with the committed requests that have led to
  // this replica's state, oldest first. Replicas agree on a planner's wrong decision, so only the
  // invariant can find one.
  std::function<absl::Status(absl::Span<const AppliedRequest> history)> invariant{};
  // Needed with ReplicaConfig::checkpoints. Returns a new replica on this one's database, after
  // this one's state machine has been destroyed. It may drop the transactions after the latest
  // Sync.
  std::function<CheckedReplica()> reopen{};
  // Returns the whole state as text, counters included, through your queries and not through the
  // snapshot code. Called after each entry and restore. Without it, the checker misses a field,
  // index or cache that only queries or the planner use.
  std::function<std::string()> read{};
  // Needs `read`, and returns the same text for the planner's state. Called after each Plan, and
  // compared once that entry commits. Without it, the checker misses a planner that changes its
  // state otherwise than its entry does.
  std::function<std::string()> read_planned{};
};

struct CheckerOptions {
  // Returns a replica with the empty state, and for a DurableStateMachine a new database. Without
  // checkpoints, it is called again for each restart.
  std::function<CheckedReplica()> create{};
  // Returns a request, for a leader that has applied `level`. Not every request is committed. Draw
  // from few names, so that requests collide and delete, and the state stays small: it is saved
  // after every entry.
  std::function<std::string(memory::SplitMix& random, FeatureLevel level)> next_request{};
  uint64_t seed = 1;    // the same seed gives the same calls
  size_t steps = 1000;  // about every fourth step commits an entry
  // As you deploy it. Only `max_request_bytes`, `max_batch_bytes`, `async_planning` and
  // `checkpoints` have an effect.
  ReplicaConfig config{};
  // The checker sleeps this long before a last replica replays the log, so that it also finds a
  // clock of whole seconds. Only the first run has the delay.
  absl::Duration replay_delay = absl::Seconds(1);
  // Each run starts from the empty state, with the next seed. One long run misses a bug that the
  // requests can reach only while the state is young.
  size_t runs = 10;
};

// Stops at the first run that fails. Prints each seed to standard error first, since a bug may
// crash the process.
// kInternal: a bug. The message names the seed, the replica's first entry that differs or breaks
//   the invariant, and what was done to that replica.
// kInvalidArgument: a missing function or state machine, an invalid `config`, no runs, or a request
//   that a Replica would refuse for its size.
absl::Status CheckStateMachine(const CheckerOptions& options);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_TESTING_STATE_MACHINE_CHECKER_H_
