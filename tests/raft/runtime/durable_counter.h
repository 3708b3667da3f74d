// A counter in a database that outlives its state machine, and loses its unsynced tail on request.
#ifndef BLIXARD_TESTS_RAFT_RUNTIME_DURABLE_COUNTER_H_
#define BLIXARD_TESTS_RAFT_RUNTIME_DURABLE_COUNTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshot_bytes.h"

namespace blixard::raft {

struct CounterDatabase {
  struct Rows {
    uint64_t count = 0;
    EntryId last{};
    std::map<LogIndex, std::string> outcomes{};
  };

  template <class T>
  T Get(T CounterDatabase::* field) {
    const std::lock_guard lock(mutex);
    return this->*field;
  }
  void SetError(absl::Status CounterDatabase::* field, const absl::Status& error) {
    const std::lock_guard lock(mutex);
    this->*field = error;
  }
  uint64_t count() { return Get(&CounterDatabase::rows).count; }

  std::mutex mutex;  // guards all of the following while a replica runs
  Rows rows;
  Rows synced;
  int executed = 0;  // requests
  int frozen = 0;
  int restored = 0;
  absl::Status execute_error;
  absl::Status sync_error;
  absl::Status view_error;
  absl::Status restore_error;
  std::function<void()> on_scan = [] {};  // of a view or a restore, without the mutex
};

// Every request adds 1, and its outcome is the new count.
class DurableCounter : public DurableStateMachine {
 public:
  explicit DurableCounter(CounterDatabase& database) : database_(database) {}

  absl::StatusOr<EntryId> ReadLastEntry() override {
    return database_.Get(&CounterDatabase::rows).last;
  }

  absl::Status Execute(EntryId id, absl::string_view payload, OutcomeRecord& outcomes) override {
    const std::lock_guard lock(database_.mutex);
    uint64_t count = database_.rows.count;
    PassThroughReader requests(payload);
    for (size_t position = 0; requests.Next().value(); ++position) {
      outcomes.Set(position, absl::StrCat(++count));
      ++database_.executed;
    }
    if (!database_.execute_error.ok()) return database_.execute_error;
    database_.rows.count = count;
    database_.rows.last = id;
    database_.rows.outcomes[id.index] = std::string(outcomes.bytes());
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> ReadOutcomes(LogIndex index) override {
    const std::lock_guard lock(database_.mutex);
    const auto found = database_.rows.outcomes.find(index);
    if (found == database_.rows.outcomes.end()) return absl::NotFoundError("no outcomes");
    return found->second;
  }

  absl::Status Sync(LogIndex prune_through) override {
    const std::lock_guard lock(database_.mutex);
    if (!database_.sync_error.ok()) return database_.sync_error;
    auto& outcomes = database_.rows.outcomes;
    outcomes.erase(outcomes.begin(), outcomes.upper_bound(prune_through));
    database_.synced = database_.rows;
    return absl::OkStatus();
  }

  std::unique_ptr<StateView> FreezeDatabase() override {
    const std::lock_guard lock(database_.mutex);
    ++database_.frozen;
    auto view = std::make_unique<View>();
    view->count = database_.rows.count;
    view->error = database_.view_error;
    view->on_scan = database_.on_scan;
    return view;
  }

  absl::Status RestoreDatabase(EntryId last, SnapshotSource& source) override {
    database_.Get (&CounterDatabase::on_scan)();
    const absl::StatusOr<std::string> bytes = ReadAll(source);
    if (!bytes.ok()) return bytes.status();
    uint64_t count = 0;
    if (!absl::SimpleAtoi(*bytes, &count)) return absl::DataLossError("not a count");
    const std::lock_guard lock(database_.mutex);
    if (!database_.restore_error.ok()) return database_.restore_error;
    ++database_.restored;
    database_.rows = {.count = count, .last = last};
    return absl::OkStatus();
  }

 private:
  struct View final : StateView {
    absl::Status WriteTo(SnapshotSink& sink) override {
      on_scan();
      return error.ok() ? sink.Write(absl::StrCat(count)) : error;
    }
    uint64_t count = 0;
    absl::Status error;
    std::function<void()> on_scan;
  };

  CounterDatabase& database_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_RAFT_RUNTIME_DURABLE_COUNTER_H_
