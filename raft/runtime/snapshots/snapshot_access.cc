#include "raft/runtime/snapshots/snapshot_access.h"

#include "absl/strings/str_cat.h"
#include "raft/runtime/durable_state_machine.h"

namespace blixard::raft {
namespace {

// Freeze has no parameter for it, and the embedder's wrappers may hide the sessions that need it.
thread_local uint64_t former_clients = 0;

}  // namespace

absl::StatusOr<EntryId> SnapshotAccess::Open(StateMachine& machine, bool checkpoints) {
  DurableStateMachine* const database = machine.AsDurable();
  if (database == nullptr) {
    if (!checkpoints) return EntryId{};
    return absl::InvalidArgumentError(
        "checkpoints need a DurableStateMachine, and its wrappers must forward AsDurable");
  }
  absl::StatusOr<EntryId> last = database->ReadLastEntry();
  if (!last.ok()) return last;
  if (!checkpoints && *last != EntryId{}) {
    return absl::FailedPreconditionError(
        absl::StrCat("the database has entries up to index ", last->index.value,
                     ", but must start empty without checkpoints; set ReplicaConfig::checkpoints"));
  }
  database->last_entry_ = *last;
  return last;
}

std::unique_ptr<StateView> SnapshotAccess::Freeze(StateMachine& machine,
                                                  const SnapshotMeta& snapshot) {
  if (DurableStateMachine* const database = machine.AsDurable()) database->snapshot_ = snapshot;
  return machine.Freeze();
}

// The first index comes from the clock, so it exceeds the client IDs of earlier groups too.
std::unique_ptr<StateView> SnapshotAccess::FreezeForFounding(StateMachine& machine,
                                                             const SnapshotMeta& snapshot) {
  machine.SetLevel(snapshot.configuration.feature_level);
  former_clients = snapshot.last.index.value;
  std::unique_ptr<StateView> view = Freeze(machine, snapshot);
  former_clients = 0;
  return view;
}

uint64_t SnapshotAccess::CountFormerClients() { return former_clients; }

absl::Status SnapshotAccess::Restore(StateMachine& machine, const SnapshotMeta& snapshot,
                                     SnapshotSource& source) {
  if (DurableStateMachine* const database = machine.AsDurable()) database->snapshot_ = snapshot;
  return machine.Restore(source);
}

}  // namespace blixard::raft
