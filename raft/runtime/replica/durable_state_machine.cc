// Two stored formats, both little-endian:
//
//   outcome record  u8 version, 1
//                   u32 CRC32C of the entry's ID (as in a mark), its payload, and what follows
//                   for each outcome: u32 position, u32 length, the bytes
//   mark            u64 term and u64 index of the database's last entry
#include "raft/runtime/durable_state_machine.h"

#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/checksum.h"
#include "raft/runtime/snapshot_bytes.h"

namespace blixard::raft {
namespace {

constexpr char kRecordVersion = 1;
constexpr size_t kRecordHeaderBytes = 1 + sizeof(uint32_t);
constexpr char kWrongDatabaseAdvice[] =
    "; put back this replica's latest database, never an older copy, or replace the replica while "
    "a quorum runs";

using Mark = std::array<char, 2 * sizeof(uint64_t)>;

Mark EncodeMark(EntryId id) {
  Mark mark{};
  memory::StoreLittleEndian(id.term.value, mark.data());
  memory::StoreLittleEndian(id.index.value, mark.data() + sizeof(uint64_t));
  return mark;
}

// Another group's entry can have the same index and term, so the payload counts too.
uint32_t ComputeEntryChecksum(EntryId id, absl::string_view payload) {
  const Mark mark = EncodeMark(id);
  return ExtendCrc32c(PayloadCrc32c({mark.data(), mark.size()}), payload);
}

uint32_t RecordChecksum(absl::string_view record) {
  return memory::LoadLittleEndian<uint32_t>(record.data() + 1);
}

bool IsRecordOf(uint32_t entry_checksum, absl::string_view record) {
  return record.size() >= kRecordHeaderBytes && record.front() == kRecordVersion &&
         RecordChecksum(record) == ExtendCrc32c(entry_checksum, record.substr(kRecordHeaderBytes));
}

void SetOutcomes(absl::string_view record, OutcomeSink& outcomes) {
  memory::ByteReader reader(record.substr(kRecordHeaderBytes));
  while (reader.remaining() > 0) {
    const auto position = reader.Get<uint32_t>();
    const absl::string_view outcome = reader.GetView(reader.Get<uint32_t>(), "outcome");
    CHECK(reader.ok()) << reader.status();
    outcomes.Set(position, outcome);
  }
}

// The entries between a mark and its checkpoint did not reach the database. So a database is
// either at the mark, or after both.
absl::Status CheckMark(const SnapshotMeta& checkpoint, SnapshotSource& source, EntryId database) {
  const absl::StatusOr<std::string> bytes = ReadAll(source);
  if (!bytes.ok()) return bytes.status();
  memory::ByteReader reader(*bytes);
  const EntryId mark = {.term = {reader.Get<uint64_t>("mark")},
                        .index = {reader.Get<uint64_t>("mark")}};
  if (!reader.ok()) return reader.status();
  if (database == mark || database.index > std::max(mark.index, checkpoint.last.index)) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      absl::StrCat("the database's last entry is index ", database.index.value, " of term ",
                   database.term.value, ", but the checkpoint recorded index ", mark.index.value,
                   " of term ", mark.term.value, " as durable", kWrongDatabaseAdvice));
}

absl::Status NotOpened() {
  return absl::FailedPreconditionError(
      "no replica has opened the DurableStateMachine; its wrappers must forward AsDurable");
}

}  // namespace

void OutcomeRecord::Set(size_t position, absl::string_view outcome) {
  const size_t begin = bytes_.size();
  bytes_.resize(begin + (2 * sizeof(uint32_t)));
  memory::StoreLittleEndian(static_cast<uint32_t>(position), &bytes_[begin]);
  memory::StoreLittleEndian(static_cast<uint32_t>(outcome.size()),
                            &bytes_[begin + sizeof(uint32_t)]);
  bytes_.append(outcome.data(), outcome.size());
  memory::StoreLittleEndian(ExtendCrc32c(RecordChecksum(bytes_), bytes().substr(begin)),
                            &bytes_[1]);
}

void OutcomeRecord::StopReplica(const absl::Status& error) { error_.Update(error); }

// A new entry's outcomes come from its record too, so a replay cannot give different ones.
void DurableStateMachine::Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) {
  const absl::Status status = ExecuteOrReplay(id, payload);
  if (!status.ok()) return outcomes.StopReplica(status);
  SetOutcomes(record_.bytes_, outcomes);
}

absl::Status DurableStateMachine::ExecuteOrReplay(EntryId id, absl::string_view payload) {
  if (!last_entry_.has_value()) return NotOpened();
  const uint32_t checksum = ComputeEntryChecksum(id, payload);
  if (id.index > last_entry_->index) {
    record_.bytes_.assign(kRecordHeaderBytes, kRecordVersion);
    memory::StoreLittleEndian(checksum, &record_.bytes_[1]);
    last_entry_ = id;
    const absl::Status executed = Execute(id, payload, record_);
    return executed.ok() ? record_.error_ : executed;
  }
  absl::StatusOr<std::string> stored = ReadOutcomes(id.index);
  if (stored.ok() && IsRecordOf(checksum, *stored)) {
    record_.bytes_ = *std::move(stored);
    return absl::OkStatus();
  }
  if (!stored.ok() && !absl::IsNotFound(stored.status())) return stored.status();
  return absl::DataLossError(
      absl::StrCat("the database has passed index ", id.index.value,
                   " but lacks that entry's outcomes, so it is damaged or belongs to another log",
                   kWrongDatabaseAdvice));
}

std::unique_ptr<StateView> DurableStateMachine::Freeze() {
  const std::optional<SnapshotMeta> snapshot = std::exchange(snapshot_, std::nullopt);
  if (!snapshot.has_value() || !last_entry_.has_value()) return FreezeDatabase();
  if (snapshot->is_checkpoint) {
    const Mark mark = EncodeMark(*last_entry_);
    return std::make_unique<EncodedView>(std::string(mark.data(), mark.size()));
  }
  CHECK_GE(snapshot->last.index, last_entry_->index) << "a full snapshot during the replay";
  return FreezeDatabase();
}

absl::Status DurableStateMachine::Restore(SnapshotSource& source) {
  const std::optional<SnapshotMeta> snapshot = std::exchange(snapshot_, std::nullopt);
  if (!snapshot.has_value() || !last_entry_.has_value()) return NotOpened();
  if (snapshot->is_checkpoint) return CheckMark(*snapshot, source, *last_entry_);
  if (last_entry_->index >= snapshot->last.index) return absl::OkStatus();
  const absl::Status restored = RestoreDatabase(snapshot->last, source);
  if (!restored.ok()) {
    return {restored.code(),
            absl::StrCat(
                "cannot restore the database from the snapshot at index ",
                snapshot->last.index.value, ": ", restored.message(),
                ". If the disk is full or the database is damaged, delete the database but keep "
                "the replica's directory; the next start rebuilds it from that snapshot")};
  }
  last_entry_ = snapshot->last;
  return absl::OkStatus();
}

}  // namespace blixard::raft
