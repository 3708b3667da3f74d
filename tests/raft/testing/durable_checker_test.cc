// Each bug is planted in a database that passes without it, and must be found with every seed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "raft/testing/state_machine_checker.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/raft/testing/expect_checker.h"

namespace blixard::raft {
namespace {

enum class DatabaseBug : uint8_t {
  kNone,
  kLagsLastEntry,
  kDropsTerm,
  kStoresOutcomesEarly,
  kPrunesOneMore,
  kPrunesNothing,
  kDoesNotSync,
  kRestoreKeepsLastEntry,
};

class BuggyCounter final : public DurableCounter {
 public:
  BuggyCounter(CounterDatabase& database, DatabaseBug bug)
      : DurableCounter(database), rows_(database.rows), synced_(database.synced), bug_(bug) {}

  absl::Status Execute(EntryId id, absl::string_view payload, OutcomeRecord& outcomes) override {
    const std::string early(outcomes.bytes());
    absl::Status status = DurableCounter::Execute(id, payload, outcomes);
    if (bug_ == DatabaseBug::kLagsLastEntry) rows_.last = std::exchange(previous_, id);
    if (bug_ == DatabaseBug::kDropsTerm) rows_.last.term = {};
    if (bug_ == DatabaseBug::kStoresOutcomesEarly) rows_.outcomes[id.index] = early;
    return status;
  }

  absl::Status Sync(LogIndex prune_through) override {
    if (bug_ == DatabaseBug::kPrunesOneMore) prune_through = prune_through + 1;
    if (bug_ == DatabaseBug::kPrunesNothing) prune_through = {};
    const CounterDatabase::Rows before = synced_;
    absl::Status status = DurableCounter::Sync(prune_through);
    if (bug_ == DatabaseBug::kDoesNotSync) synced_ = before;
    return status;
  }

  absl::Status RestoreDatabase(EntryId last, SnapshotSource& source) override {
    if (bug_ == DatabaseBug::kRestoreKeepsLastEntry) last = rows_.last;
    return DurableCounter::RestoreDatabase(last, source);
  }

 private:
  CounterDatabase::Rows& rows_;
  CounterDatabase::Rows& synced_;
  const DatabaseBug bug_;
  EntryId previous_ = rows_.last;
};

// Every other restart follows a power loss.
CheckedReplica OpenCounter(const std::shared_ptr<CounterDatabase>& database, DatabaseBug bug) {
  return {.state_machine = std::make_shared<BuggyCounter>(*database, bug), .reopen = [=] {
            if (database->executed % 2 == 0) database->rows = database->synced;
            return OpenCounter(database, bug);
          }};
}

CheckerOptions CounterOptions(DatabaseBug bug) {
  return {.create = [bug] { return OpenCounter(std::make_shared<CounterDatabase>(), bug); },
          .next_request = [](auto&, auto) { return "add"; },
          .config = {.max_request_bytes = 512, .max_batch_bytes = 1024, .checkpoints = true}};
}

TEST(DurableCheckerTest, PassesACorrectDatabaseWithAndWithoutCheckpoints) {
  CheckerOptions options = CounterOptions(DatabaseBug::kNone);
  ExpectPasses(options);
  options.config.checkpoints = false;
  ExpectPasses(options);
}

TEST(DurableCheckerTest, FindsAWrongLastEntry) {
  ExpectFinds(CounterOptions(DatabaseBug::kLagsLastEntry), "differs|checkpoint recorded");
  ExpectFinds(CounterOptions(DatabaseBug::kDropsTerm), "ReadLastEntry returned term 0");
  ExpectFinds(CounterOptions(DatabaseBug::kRestoreKeepsLastEntry), "did not store the last entry");
}

TEST(DurableCheckerTest, FindsMissingOutcomes) {
  ExpectFinds(CounterOptions(DatabaseBug::kStoresOutcomesEarly), "outcome of .* differs");
  ExpectFinds(CounterOptions(DatabaseBug::kPrunesOneMore), "lacks that entry's outcomes");
}

TEST(DurableCheckerTest, FindsOutcomesThatGrowWithoutLimit) {
  ExpectFinds(CounterOptions(DatabaseBug::kPrunesNothing), "Sync did not delete");
}

TEST(DurableCheckerTest, FindsASyncThatOnlyPrunes) {
  ExpectFinds(CounterOptions(DatabaseBug::kDoesNotSync), "as durable.*from the checkpoint");
}

TEST(DurableCheckerTest, NeedsReopenWithCheckpoints) {
  CounterDatabase database;
  CheckerOptions options = CounterOptions(DatabaseBug::kNone);
  options.create = [&] { return CheckedReplica{std::make_shared<DurableCounter>(database)}; };
  EXPECT_EQ(CheckStateMachine(options).code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace blixard::raft
