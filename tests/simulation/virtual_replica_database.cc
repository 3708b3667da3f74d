// The parts of a VirtualReplica that only a world with databases uses.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/simulation/durable_kv_state_machine.h"
#include "tests/simulation/virtual_replica.h"
#include "tests/simulation/wrong_starts.h"

namespace blixard::raft {

std::unique_ptr<KvStateMachine> VirtualReplica::OpenDatabase(const DiskState& disk) {
  database_.StartProcess();
  is_full_snapshot_wanted_ = false;
  std::string accepted =
      TryWrongStarts(disk, database_.content().last, *options_.database_checks, coverage_);
  if (!accepted.empty()) checks_.Fail(std::move(accepted));
  if (disk.snapshot.has_value()) {
    const bool is_behind = database_.content().last.index < disk.snapshot->last.index;
    if (is_behind && !disk.snapshot->is_checkpoint) coverage_.Hit(Rare::kDatabaseRestoredAtStart);
  }
  return std::make_unique<DurableKvStateMachine>(
      DurableKvStateMachine::Parts{.replica = id(),
                                   .database = database_,
                                   .checks = *options_.database_checks,
                                   .coverage = coverage_});
}

void VirtualReplica::LosePower(memory::SplitMix& random) {
  disk_.Crash(&random);
  if (has_database() && database_.LosePower(random) > 0) coverage_.Hit(Rare::kDatabaseTailLost);
}

bool VirtualReplica::is_replaying() const { return applied() < database_.content().last.index; }

bool VirtualReplica::may_lack_outcomes() const {
  return applied() < database_.content().restored_at;
}

void VirtualReplica::OccupyTransferSlots(bool occupies) {
  if (occupies && options_.has_transfer_slots) coverage_.Hit(Rare::kSlotsOccupied);
  slot_occupations_ += occupies ? 1 : -1;
  if (slot_occupations_ == 0) other_groups_tickets_.clear();
  // A peer's number that no replica has, so that these tickets are never cancelled.
  constexpr uint64_t kFirstOtherPeer = 1000;
  while (slot_occupations_ > 0 && other_groups_tickets_.size() < TransferSlots::kPerProcess) {
    other_groups_tickets_.emplace_back(
        slots_, ReplicaId{kFirstOtherPeer + other_groups_tickets_.size()}, nullptr);
  }
}

void VirtualReplica::FreeTransferSlots() {
  slot_occupations_ = 0;
  other_groups_tickets_.clear();
}

void VirtualReplica::CheckFreeze(const ApplyTask& task) {
  if (!has_database() || task.view == nullptr) return;
  if (!task.is_checkpoint) {
    options_.database_checks->OnFullSnapshot(id(), applied(), database_.content().state);
  } else if (is_replaying()) {
    coverage_.Hit(Rare::kCheckpointDuringReplay);
  }
}

// Before the saver executes it.
void VirtualReplica::CheckSnapshotWrite(const SnapshotMeta& meta) {
  if (!has_database()) return;
  if (meta.is_checkpoint) return coverage_.Hit(Rare::kCheckpointTaken);
  checks_.Require(std::exchange(is_full_snapshot_wanted_, false),
                  "a full snapshot is taken although no peer needs one", id(), meta.last.index);
  coverage_.Hit(Rare::kFullSnapshotTaken);
  const std::optional<SnapshotMeta> newest = snapshots_->newest();
  if (newest.has_value() && newest->is_checkpoint && newest->last == meta.last) {
    coverage_.Hit(Rare::kFullReplacesCheckpoint);
  }
}

void VirtualReplica::NoteFullWanted() {
  if (std::exchange(is_full_snapshot_wanted_, true)) coverage_.Hit(Rare::kFullSnapshotShared);
  if (is_replaying()) coverage_.Hit(Rare::kFullWantedDuringReplay);
}

}  // namespace blixard::raft
