#include "tests/simulation/durable_kv_state_machine.h"

#include <glog/logging.h>

#include <cstring>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "raft/core/checksum.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/session_table.h"
#include "raft/runtime/snapshot_bytes.h"

namespace blixard::raft {
namespace {

// Sees the outcomes also where no client waits for them, as in a replay.
class ChecksummedOutcomes final : public OutcomeSink {
 public:
  explicit ChecksummedOutcomes(OutcomeSink& next) : next_(next) {}

  void Set(size_t position, absl::string_view outcome) override {
    crc32c_ = ExtendCrc32c(crc32c_, absl::StrCat(position, " ", outcome));
    next_.Set(position, outcome);
  }

  void StopReplica(const absl::Status& error) override {
    is_stopped_ = true;
    next_.StopReplica(error);
  }

  uint32_t crc32c() const { return crc32c_; }
  bool is_stopped() const { return is_stopped_; }

 private:
  OutcomeSink& next_;
  uint32_t crc32c_ = 0;
  bool is_stopped_ = false;
};

}  // namespace

class DurableKvStateMachine::Registers final : public DurableStateMachine {
 public:
  explicit Registers(const Parts& parts) : parts_(parts) {}

  void SetLevel(const FeatureLevel& level) override { level_ = level.state_machine; }

  absl::StatusOr<EntryId> ReadLastEntry() override { return content().last; }

  absl::Status Execute(EntryId id, absl::string_view payload, OutcomeRecord& outcomes) override {
    KvRegisters registers(content().state.values);
    registers.Apply(id, payload, outcomes);
    const DatabaseState state = {
        .values = registers.values(),
        .history = PayloadCrc32c(absl::StrCat(content().state.history, " ", level_, " ", payload))};
    parts_.checks.OnExecute(parts_.replica, content(),
                            {.id = id, .state = state, .fresh = registers.TakeFresh()});
    return parts_.database.TryCommit(
        {.last = id, .state = state, .outcomes = std::string(outcomes.bytes())});
  }

  absl::StatusOr<std::string> ReadOutcomes(LogIndex index) override {
    const auto found = content().outcomes.find(index);
    if (found == content().outcomes.end()) return absl::NotFoundError("no outcomes");
    parts_.coverage.Hit(Rare::kEntryReplayed);
    return found->second;
  }

  absl::Status Sync(LogIndex prune_through) override {
    const size_t before = content().outcomes.size();
    absl::Status synced = parts_.database.Sync(prune_through);
    if (content().outcomes.size() < before) parts_.coverage.Hit(Rare::kOutcomesPruned);
    return synced;
  }

  std::unique_ptr<StateView> FreezeDatabase() override {
    std::string bytes(sizeof(DatabaseState), '\0');
    std::memcpy(bytes.data(), &content().state, bytes.size());
    return std::make_unique<EncodedView>(std::move(bytes));
  }

  absl::Status RestoreDatabase(EntryId last, SnapshotSource& source) override {
    const absl::StatusOr<std::string> bytes = ReadAll(source);
    if (!bytes.ok()) return bytes.status();
    DatabaseState state;
    if (bytes->size() != sizeof state) {
      // Not kDataLoss, which a damaged disk would excuse.
      return absl::InternalError(
          absl::StrCat("a mark is taken for the state: got ", bytes->size(), " bytes"));
    }
    std::memcpy(static_cast<void*>(&state), bytes->data(), sizeof state);
    parts_.checks.OnFullSnapshot(parts_.replica, last.index, state);
    parts_.database.Commit({.last = last, .state = state});
    parts_.coverage.Hit(Rare::kDatabaseRestored);
    return absl::OkStatus();
  }

 private:
  const VirtualDatabase::Content& content() const { return parts_.database.content(); }

  const Parts parts_;
  uint32_t level_ = 0;
};

DurableKvStateMachine::DurableKvStateMachine(const Parts& parts)
    : DurableKvStateMachine(parts, std::make_unique<Registers>(parts)) {}

DurableKvStateMachine::DurableKvStateMachine(const Parts& parts,
                                             std::unique_ptr<Registers> registers)
    : KvStateMachine(registers.get()), parts_(parts), durable_registers_(std::move(registers)) {}

DurableKvStateMachine::~DurableKvStateMachine() = default;

void DurableKvStateMachine::Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) {
  ChecksummedOutcomes seen(outcomes);
  KvStateMachine::Apply(id, payload, seen);
  if (seen.is_stopped()) return;
  // A replay can be the first to finish an entry, if its Execute failed after the commit.
  records().back().fresh = parts_.checks.FreshAt(id.index);
  parts_.checks.OnApplied(parts_.replica, {.index = id.index, .outcomes_crc32c = seen.crc32c()},
                          parts_.database.content());
}

// SafetyChecks expects that only commands change a digest, so it must not show the feature level.
uint64_t DurableKvStateMachine::digest() const {
  if (session_table().size() == 0) return KvStateMachine().digest();
  if (session_table().raised()) return session_table().Digest();
  absl::StatusOr<SessionTable> copy =
      SessionTable::Decode(session_table().options(), session_table().Encode());
  CHECK(copy.ok()) << copy.status();
  copy->Raise();
  return copy->Digest();
}

}  // namespace blixard::raft
