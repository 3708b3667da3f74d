// The protocol of one migration. Capacity is held at both ends until the outcome is known.
//
//   QUEUED -> PREPARE -> TRANSFER -> SETTLE_SOURCE -> SETTLE_TARGET -> moved, aborted or lost
//
// Each phase has its own generation. The source settles before the target is asked, because until
// then the guest could still arrive after the target has reported its absence. A fence counts as
// the report that the guest is not running there. A timeout only aborts the transfer, and decides
// nothing. A migration that restarts its guest stops it while QUEUED, and then moves the stopped
// VM.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MIGRATION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MIGRATION_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/planning/move_groups.h"

namespace blixard::scheduler::lifecycle {

// Holds the group's destinations and queues its migrations under the operation.
void QueueMigrations(Editor& editor, uint64_t operation, MoveGroup move_group);

// Advances the operation's migrations, and says what the remaining ones wait for. It leaves those
// that are queued on the node `except` to AdvanceMigration.
std::optional<Blocker> AdvanceMigrations(Editor& editor, uint64_t operation,
                                         NodeId except = kNoNode);
std::optional<Blocker> AdvanceMigration(Editor& editor, PlacedVmRecord guest);
// A queued migration ends at once. A transfer ends once both nodes have reported, and a later phase
// cannot be aborted.
void AbortMigration(Editor& editor, PlacedVmRecord& guest, absl::string_view why);
size_t CountMigrations(const Editor& editor, uint64_t operation);

// Says why a migration of the guest to `target`, which may be kNoNode, cannot start now.
std::optional<Blocker> CheckStart(const Editor& editor, const PlacedVmRecord& guest, NodeId target);

// The part of that which also holds back a stop.
std::optional<Blocker> CheckSource(const Editor& editor, const PlacedVmRecord& guest);
bool HasClusterSlot(const Editor& editor);

// Applies a report for the current generation from either end of a started migration.
void ReportMigration(Editor& editor, PlacedVmRecord guest, NodeId node, stored::VmState state);

// The owner's word that a migration succeeded or failed. It stands for each end without an agent.
Result ConfirmMigration(Editor& editor, PlacedVmRecord guest,
                        const stored::LifecycleRequest::Confirm& confirm);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MIGRATION_H_
