// The parts of a VirtualReplica that only a world with databases uses.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "raft/core/configuration_codec.h"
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
  checks_.Require(meta.is_checkpoint, "a periodic snapshot copies the database", id(),
                  meta.last.index);
  coverage_.Hit(Rare::kCheckpointTaken);
  if (copy_task_.has_value() && ++checkpoints_during_copy_ == 2)
    coverage_.Hit(Rare::kCopyOutlastedCheckpoints);
}

void VirtualReplica::TakeCopy(SnapshotTask task) {
  const EntryId last = task.meta.last;
  checks_.Require(is_full_snapshot_wanted_, "a database is copied although no peer needs it", id(),
                  last.index);
  checks_.Require(!copy_task_.has_value(), "two copies are written at once", id(), last.index);
  coverage_.Hit(Rare::kFullSnapshotTaken);
  if (snapshots_->newest().value_or(SnapshotMeta{}).last == last)
    coverage_.Hit(Rare::kCopyOfCheckpointedEntry);
  copy_task_ = std::move(task);
  checkpoints_during_copy_ = 0;
  copy_receiver_ = kNoReplica;
  surroundings_.ScheduleCopy(id());
}

void VirtualReplica::RunCopy() {
  const SnapshotEvent& event = batch_.snapshot_events.emplace_back(saver_->Execute(*copy_task_));
  if (absl::IsCancelled(event.status)) {
    coverage_.Hit(Rare::kCopyCancelled);
  } else if (!event.status.ok()) {
    surroundings_.OnCopyFailed(id());
  }
  copy_task_.reset();
  Round();
}

void VirtualReplica::CheckResume(const SnapshotTask& task) {
  if (task.copy == nullptr) return;
  const ReplicaId earlier = std::exchange(copy_receiver_, task.message.to);
  if (earlier != kNoReplica && earlier != task.message.to) coverage_.Hit(Rare::kFullSnapshotShared);
  const SnapshotMeta& copy = task.copy->meta();
  if (copy.last.index >= task.message.log.index) return;
  coverage_.Hit(Rare::kOlderCopySent);
  checks_.Require(Encode(copy.configuration) == task.message.payload.view(),
                  "a copy is sent although the members have changed since", id(), copy.last.index);
}

void VirtualReplica::NoteFullWanted() {
  is_full_snapshot_wanted_ = true;
  if (is_replaying()) coverage_.Hit(Rare::kFullWantedDuringReplay);
}

}  // namespace blixard::raft
