#include "tests/simulation/wrong_starts.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/state_machine.h"
#include "tests/simulation/durable_kv_state_machine.h"
#include "tests/simulation/safety_checks.h"
#include "tests/simulation/virtual_database.h"

namespace blixard::raft {
namespace {

// Accepts every snapshot, so that only the library can refuse the start.
class CredulousMachine final : public StateMachine {
 public:
  void Apply(EntryId /*id*/, absl::string_view /*payload*/, OutcomeSink& /*outcomes*/) override {}
  std::unique_ptr<StateView> Freeze() override { return nullptr; }
  absl::Status Restore(SnapshotSource& /*source*/) override { return absl::OkStatus(); }
  uint32_t newest_level() const override { return UINT32_MAX; }
};

struct WrongStart {
  absl::string_view name;
  Rare counter;
  DiskState disk;
  std::optional<EntryId> database;  // its last entry; none: the state machine has no database
};

std::vector<WrongStart> ListWrongStarts(const DiskState& disk, EntryId database,
                                        const DatabaseChecks& checks) {
  std::vector<WrongStart> starts;
  DiskState without_option = disk;
  without_option.checkpoints = false;
  if (database != EntryId{}) {
    DiskState wiped = disk;
    wiped.log = {};
    wiped.snapshot.reset();
    starts.push_back({"a wiped Raft directory", Rare::kWipedLogRefused, wiped, database});
    starts.push_back({"a used database without the option", Rare::kMissingOptionRefused,
                      without_option, database});
  }
  const SnapshotMeta snapshot = disk.snapshot.value_or(SnapshotMeta{});
  if (database.index > snapshot.last.index) {
    const EntryId foreign = {.term = Term{database.term.value + 1}, .index = database.index};
    starts.push_back({"another group's database", Rare::kForeignDatabaseRefused, disk, foreign});
  }
  if (!snapshot.is_checkpoint) return starts;
  starts.push_back(
      {"a checkpoint without the option", Rare::kMissingOptionRefused, without_option, {}});
  // It lacks only the last transaction that the checkpoint covers.
  if (const EntryId covered = checks.ExecutedBefore(snapshot.last.index + 1);
      covered != EntryId{}) {
    starts.push_back({"a database behind its mark", Rare::kOldDatabaseRefused, disk,
                      checks.ExecutedBefore(covered.index)});
  }
  return starts;
}

bool IsAccepted(WrongStart start) {
  if (!start.database.has_value()) {
    CredulousMachine machine;
    return RestoreState(std::move(start.disk), machine).ok();
  }
  // The real run must see nothing of this one.
  SafetyChecks safety(0);
  DatabaseChecks checks(safety);
  Coverage coverage;
  VirtualDatabase database;
  database.Commit({.last = *start.database});
  DurableKvStateMachine machine(
      {.replica = kNoReplica, .database = database, .checks = checks, .coverage = coverage});
  return RestoreState(std::move(start.disk), machine).ok();
}

}  // namespace

std::string TryWrongStarts(const DiskState& disk, EntryId database, const DatabaseChecks& checks,
                           Coverage& coverage) {
  for (const WrongStart& start : ListWrongStarts(disk, database, checks)) {
    if (IsAccepted(start)) return absl::StrCat("a start accepts ", start.name);
    coverage.Hit(start.counter);
  }
  return "";
}

}  // namespace blixard::raft
