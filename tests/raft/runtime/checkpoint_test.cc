// Replicas with ReplicaConfig::checkpoints, on real files and threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/storage/snapshot_directory.h"
#include "raft/storage/snapshot_format.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/runtime/stateless_machine.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// An older copy loses acknowledged writes, and a replacement without a quorum loses the only copy.
auto IsDataLossWithSafeAdvice(const char* cause) {
  return StatusIs(
      absl::StatusCode::kDataLoss,
      AllOf(HasSubstr(cause), HasSubstr("never an older copy"), HasSubstr("while a quorum runs")));
}

// Replica 1 founds the group alone. The others can be added as learners.
class CheckpointTest : public ::testing::Test {
 protected:
  struct Process {
    explicit Process(CounterDatabase& database) : counter(database) {}

    DurableCounter counter;
    SessionStateMachine sessions{counter, {}};
    std::promise<absl::Status> failure;
    std::unique_ptr<ReplicaOnDisk> on_disk;
  };

  ~CheckpointTest() override {
    for (uint64_t id = 1; id < processes_.size(); ++id) Stop(id);
  }

  std::string Path(uint64_t id) const { return absl::StrCat(directory_.path(), "/", id); }
  Replica& At(uint64_t id) { return processes_[id]->on_disk->replica(); }
  static void Await(const std::function<bool()>& holds) { ReplicaGroup::Await(holds, "a state"); }

  absl::Status Start(uint64_t id = 1) {
    Stop(id);
    processes_[id] = std::make_unique<Process>(databases_[id]);
    Process& process = *processes_[id];
    config_.id = ReplicaId{id};
    config_.voters.assign(id == 1 ? 1 : 0, ReplicaId{1});
    auto started = ReplicaOnDisk::Start(
        config_, {.directory = Path(id), .reserve_bytes = 0, .segment_bytes = 1 << 18},
        {.transport = network_, .state_machine = process.sessions},
        [&process](const absl::Status& error) { process.failure.set_value(error); });
    if (!started.ok()) return started.status();
    process.on_disk = *std::move(started);
    network_.Connect(config_.id, At(id));
    return absl::OkStatus();
  }

  void Stop(uint64_t id = 1) {
    network_.Disconnect(ReplicaId{id});
    processes_[id].reset();
  }

  void Found() {
    ASSERT_THAT(Start(), IsOk());
    Await([&] { return At(1).Status().node.configuration.feature_level.raft > 0; });
    client_ = DecodeSessionOutcome(Send({}).value()).value().client;
  }

  absl::StatusOr<std::string> Send(const SessionRequest& request) {
    std::string bytes;
    EncodeSessionRequest(request, bytes);
    absl::StatusOr<std::string> outcome;
    Await([&] {
      outcome = ProposeAndWait(At(1), bytes);
      return !absl::IsFailedPrecondition(outcome.status());
    });
    return outcome;
  }

  absl::StatusOr<std::string> Add(uint64_t sequence) {
    absl::StatusOr<std::string> bytes =
        Send({.id = RequestId{client_, {sequence}}, .payload = "+"});
    if (!bytes.ok()) return bytes;
    return std::string(DecodeSessionOutcome(*bytes).value().outcome);
  }

  void AddMore(int requests) {
    for (int i = 0; i < requests; ++i) {
      ++added_;
      ASSERT_EQ(Add(added_).value_or("no outcome"), absl::StrCat(added_));
    }
  }

  // Returns its last entry's index.
  LogIndex Checkpoint() {
    Await([&] { return AwaitReadable(At(1)).ok(); });
    const LogIndex applied = At(1).Status().node.last_index;
    Await([&] {
      At(1).Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
      return At(1).Status().node.snapshot_index >= applied;
    });
    return At(1).Status().node.snapshot_index;
  }

  SnapshotMeta NewestSnapshot() {
    PosixFileSystem files;
    return NewestWholeSnapshot(
               {.files = files, .path = Path(1) + "/snapshots", .cluster = config_.cluster})
        .value()
        .value();
  }

  void AddLearner(uint64_t id) {
    const ConfigurationChange change = {
        .changes = {{MemberChangeType::kAddLearner, ReplicaId{id}}}};
    ASSERT_THAT(ChangeMembersAndWait(At(1), change), IsOk());
  }
  void AwaitCount(uint64_t id) {
    Await([&] { return databases_[id].count() == added_; });
  }
  absl::Status AwaitFailure() { return processes_[1]->failure.get_future().get(); }

  const VolatileDirectory directory_;
  LocalTransport network_;
  ReplicaConfig config_ = {.cluster = ClusterId{1},
                           .tick = absl::Milliseconds(2),
                           .max_retained_bytes = 1,
                           .checkpoints = true};
  std::array<CounterDatabase, 4> databases_;
  CounterDatabase& database_ = databases_[1];
  std::array<std::unique_ptr<Process>, 4> processes_;
  ClientId client_{};
  uint64_t added_ = 0;
};

TEST_F(CheckpointTest, RestartRepeatsOutcomesWithoutExecutingOrCopying) {
  Found();
  AddMore(3);
  Checkpoint();
  AddMore(3);
  ASSERT_THAT(Start(), IsOk());
  EXPECT_EQ(Add(2).value(), "2");  // from the checkpoint's sessions
  EXPECT_EQ(Add(5).value(), "5");  // from the database
  AddMore(1);
  Stop();
  EXPECT_TRUE(NewestSnapshot().is_checkpoint);
  EXPECT_EQ(database_.executed, 7);
  EXPECT_EQ(database_.frozen + database_.restored, 0);
}

TEST_F(CheckpointTest, PowerLossExecutesOnlyTheLostTail) {
  Found();
  AddMore(3);
  Checkpoint();
  AddMore(2);
  Stop();
  database_.rows = database_.synced;
  ASSERT_THAT(Start(), IsOk());
  AddMore(1);
  EXPECT_EQ(database_.Get(&CounterDatabase::executed), 8);
}

TEST_F(CheckpointTest, OutcomesArePrunedButSufficeForTheOlderCheckpoint) {
  Found();
  for (int i = 0; i < 5; ++i) {
    AddMore(2);
    Checkpoint();
  }
  Stop();
  EXPECT_EQ(database_.rows.outcomes.size(), 4);
  std::ofstream(Path(1) + "/snapshots/" + SnapshotFileName(NewestSnapshot().last)) << "damaged";
  ASSERT_THAT(Start(), IsOk());
  EXPECT_EQ(Add(9).value(), "9");
  EXPECT_EQ(database_.Get(&CounterDatabase::executed), 10);
}

TEST_F(CheckpointTest, WipedDirectoryIsRefusedAlsoBeforeTheFirstCheckpoint) {
  Found();
  AddMore(1);
  Stop();
  std::filesystem::remove_all(Path(1));
  EXPECT_THAT(Start(), IsDataLossWithSafeAdvice("is not in the log"));
  EXPECT_THAT(Start(), IsDataLossWithSafeAdvice("is not in the log"));
  config_.checkpoints = false;
  EXPECT_THAT(Start(), StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("start empty")));
}

// These errors advise an empty directory, which is where many programs keep their database too.
TEST_F(CheckpointTest, LossOfTheSnapshotsOrTheLogAdvisesToKeepTheDatabase) {
  Found();
  for (int i = 0; i < 3; ++i) {
    AddMore(2);
    Checkpoint();
  }
  Stop();
  for (const char* lost : {"/snapshots", "/wal"}) {
    std::filesystem::remove_all(Path(1) + lost);
    config_.checkpoints = true;
    EXPECT_THAT(Start(), StatusIs(absl::StatusCode::kDataLoss, HasSubstr("Keep the database")));
    config_.checkpoints = false;
    EXPECT_THAT(Start(), StatusIs(absl::StatusCode::kDataLoss, Not(HasSubstr("database"))));
  }
}

TEST_F(CheckpointTest, DatabaseThatIsBehindOrOfAnotherLogIsRefused) {
  Found();
  AddMore(1);
  const CounterDatabase::Rows old = database_.Get(&CounterDatabase::rows);
  AddMore(1);
  Checkpoint();
  AddMore(1);
  Stop();
  const CounterDatabase::Rows right = database_.rows;
  for (const EntryId last : {EntryId{}, old.last, EntryId{right.last.term + 1, right.last.index},
                             EntryId{right.last.term, right.last.index + 1}}) {
    database_.rows.last = last;
    EXPECT_THAT(Start(), IsDataLossWithSafeAdvice("database's last entry"));
  }
  database_.rows = right;
  ASSERT_THAT(Start(), IsOk());
  AddMore(1);
}

TEST_F(CheckpointTest, OtherGroupsDatabaseWithTheSameIndexAndTermStopsTheReplay) {
  Found();
  AddMore(1);
  Stop();
  const CounterDatabase::Rows other = std::exchange(database_.rows, {});
  std::filesystem::remove_all(Path(1));
  Found();
  ASSERT_THAT(Send({.id = RequestId{client_, {1}}, .payload = "another request"}), IsOk());
  Stop();
  database_.rows.outcomes.begin()->second = other.outcomes.begin()->second;
  ASSERT_THAT(Start(), IsOk());
  EXPECT_THAT(AwaitFailure(), IsDataLossWithSafeAdvice("another log"));
}

TEST_F(CheckpointTest, StartWithoutTheOptionRefusesACheckpoint) {
  Found();
  AddMore(1);
  Checkpoint();
  Stop();
  database_.rows = {};
  config_.checkpoints = false;
  EXPECT_THAT(Start(), StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("a checkpoint")));
}

TEST_F(CheckpointTest, OptionCanBeTurnedOnForAGroupWithFullSnapshots) {
  config_.checkpoints = false;
  Found();
  AddMore(2);
  Checkpoint();
  AddMore(1);
  Stop();
  EXPECT_FALSE(NewestSnapshot().is_checkpoint);
  config_.checkpoints = true;
  ASSERT_THAT(Start(), IsOk());
  AddMore(1);
  EXPECT_EQ(database_.Get(&CounterDatabase::restored), 0);
  Stop();
  database_.rows = {};
  ASSERT_THAT(Start(), IsOk());
  AddMore(1);
  EXPECT_EQ(database_.Get(&CounterDatabase::restored), 1);
}

TEST_F(CheckpointTest, OptionNeedsADurableStateMachine) {
  class Plain final : public StatelessMachine {
    void Apply(EntryId /*id*/, absl::string_view /*payload*/, OutcomeSink& /*outcomes*/) override {}
  } plain;
  config_.id = ReplicaId{1};
  EXPECT_THAT(ReplicaOnDisk::Start(config_, {.directory = Path(1), .segment_bytes = 1 << 18},
                                   {.transport = network_, .state_machine = plain}, nullptr),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("DurableStateMachine")));
}

TEST_F(CheckpointTest, FailedEntryStopsTheReplicaAndIsNotAcknowledged) {
  Found();
  database_.SetError(&CounterDatabase::execute_error, absl::InternalError("disk error"));
  EXPECT_THAT(Add(1), StatusIs(absl::StatusCode::kUnknown, testing::_));
  EXPECT_EQ(AwaitFailure(), absl::InternalError("disk error"));
  database_.SetError(&CounterDatabase::execute_error, absl::OkStatus());
  ASSERT_THAT(Start(), IsOk());
  AddMore(2);
}

TEST_F(CheckpointTest, FailedSyncStopsTheReplicaAndLeavesNoMark) {
  Found();
  AddMore(1);
  const LogIndex synced = Checkpoint();
  AddMore(1);
  database_.SetError(&CounterDatabase::sync_error, absl::ResourceExhaustedError("disk is full"));
  std::future<absl::Status> failure = processes_[1]->failure.get_future();
  Await([&] {  // the request is ignored while Checkpoint's last snapshot is still being written
    At(1).Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
    return failure.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  EXPECT_EQ(failure.get(), absl::ResourceExhaustedError("disk is full"));
  EXPECT_EQ(NewestSnapshot().last.index, synced);
}

TEST_F(CheckpointTest, OneFullSnapshotServesBothNewMembersOfAnIdleGroup) {
  Found();
  AddMore(3);
  AddLearner(2);
  AddLearner(3);
  const LogIndex idle_at = Checkpoint();
  std::promise<void> both_wait;
  database_.on_scan = [waited = both_wait.get_future().share()] { waited.wait(); };
  ASSERT_THAT(Start(2), IsOk());
  ASSERT_THAT(Start(3), IsOk());
  Await([&] {
    return std::ranges::count(At(1).Status().node.peers, ProgressState::kSnapshot,
                              &PeerStatus::state) == 2;
  });
  absl::SleepFor(50 * config_.tick);  // for the second transfer to find the checkpoint
  both_wait.set_value();
  AwaitCount(2);
  AwaitCount(3);
  EXPECT_EQ(database_.Get(&CounterDatabase::frozen), 1);
  EXPECT_EQ(NewestSnapshot().last.index, idle_at);
  ASSERT_THAT(Start(2), IsOk());  // its database has reached the snapshot
  AddMore(1);
  AwaitCount(2);
  EXPECT_EQ(databases_[2].Get(&CounterDatabase::restored), 1);
}

TEST_F(CheckpointTest, NewMemberJoinsWhileCheckpointsFollowEachOther) {
  config_.snapshot_entries = 2;
  config_.max_retained_bytes = 1 << 20;
  Found();
  AddMore(10);
  Checkpoint();
  AddLearner(2);
  ASSERT_THAT(Start(2), IsOk());
  Await([&] {
    AddMore(1);
    return databases_[2].count() > 0;
  });
  AwaitCount(2);
  EXPECT_EQ(databases_[2].Get(&CounterDatabase::restored), 1);
}

TEST_F(CheckpointTest, FailedRestoreNamesACureThatWorks) {
  config_.max_catch_up_bytes = 0;  // so that the learner gets a copy, however soon it is stopped
  Found();
  AddMore(3);
  AddLearner(2);
  ASSERT_THAT(Start(2), IsOk());
  AwaitCount(2);
  Stop(2);
  for (int round = 0; round < 2; ++round) {
    AddMore(3);
    Checkpoint();
  }
  databases_[2].restore_error = absl::ResourceExhaustedError("disk is full");
  const auto names_the_cure =
      StatusIs(absl::StatusCode::kResourceExhausted,
               AllOf(HasSubstr("disk is full"), HasSubstr("delete the database but keep")));
  ASSERT_THAT(Start(2), IsOk());
  EXPECT_THAT(processes_[2]->failure.get_future().get(), names_the_cure);
  EXPECT_THAT(Start(2), names_the_cure);
  databases_[2].restore_error = absl::OkStatus();
  databases_[2].rows = databases_[2].synced = {};
  ASSERT_THAT(Start(2), IsOk());
  AwaitCount(2);
}

TEST_F(CheckpointTest, FailingFullSnapshotsAreReportedAndDoNotDisplaceCheckpoints) {
  config_.snapshot_entries = 1000;
  Found();
  Checkpoint();
  database_.SetError(&CounterDatabase::view_error, absl::ResourceExhaustedError("no room"));
  AddLearner(2);
  AddMore(3);
  const LogIndex applied = At(1).Status().applied;
  ASSERT_THAT(Start(2), IsOk());
  Await([&] { return At(1).Status().snapshot_errors[ReplicaId{2}] == "no room"; });
  EXPECT_GE(Checkpoint(), applied);
  database_.SetError(&CounterDatabase::view_error, absl::OkStatus());
  AwaitCount(2);
}

}  // namespace
}  // namespace blixard::raft
