#include "raft/runtime/found_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/split_mix.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica/restore_state.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/restored_log.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/raft/runtime/memory_counter.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::raft {
namespace {

// An embedder's wrapper, with a level and a part of the snapshot of its own.
class PrefixingWrapper final : public StateMachine {
 public:
  explicit PrefixingWrapper(StateMachine& inner, size_t prefix_bytes = 0)
      : inner_(inner), prefix_(prefix_bytes, 'p') {}

  void Apply(EntryId id, absl::string_view payload, OutcomeSink& outcomes) override {
    inner_.Apply(id, payload, outcomes);
  }
  std::unique_ptr<StateView> Freeze() override {
    return std::make_unique<View>(prefix_, inner_.Freeze());
  }
  absl::Status Restore(SnapshotSource& source) override {
    std::string prefix = prefix_;
    for (absl::Span<char> rest = absl::MakeSpan(prefix); !rest.empty();) {
      rest.remove_prefix(source.Read(rest).value());
    }
    return prefix == prefix_ ? inner_.Restore(source) : absl::DataLossError("another prefix");
  }
  uint32_t newest_level() const override { return 3; }
  void SetLevel(const FeatureLevel& level) override { inner_.SetLevel(level); }
  DurableStateMachine* AsDurable() override { return inner_.AsDurable(); }

 private:
  struct View final : StateView {
    View(std::string bytes, std::unique_ptr<StateView> rest)
        : prefix(std::move(bytes)), inner(std::move(rest)) {}
    absl::Status WriteTo(SnapshotSink& sink) override {
      const absl::Status written = sink.Write(prefix);
      return written.ok() ? inner->WriteTo(sink) : written;
    }
    std::string prefix;
    std::unique_ptr<StateView> inner;
  };

  StateMachine& inner_;
  const std::string prefix_;
};

class FoundGroupTest : public ::testing::Test {
 protected:
  using Code = absl::StatusCode;

  struct Machine {
    Machine(CounterDatabase& database, size_t prefix_bytes)
        : counter(database), outer(sessions, prefix_bytes) {}

    DurableCounter counter;
    PrefixingWrapper inner{counter};
    SessionStateMachine sessions{inner, {}};
    PrefixingWrapper outer;
  };

  FoundGroupTest() { database_.rows = kBackup; }

  StateMachine& NewMachine() {
    on_disk_ = nullptr;
    return machine_.emplace(database_, prefix_bytes_).outer;
  }

  absl::Status Found() { return FoundGroup(files_, options_, NewMachine()); }

  absl::Status Start(StateMachine& machine, const std::vector<ReplicaId>& voters = {}) {
    auto started = ReplicaOnDisk::Start(
        {.cluster = options_.cluster,
         .id = options_.id,
         .voters = voters,
         .tick = absl::Milliseconds(2),
         .checkpoints = machine.AsDurable() != nullptr},
        {.directory = options_.directory, .reserve_bytes = 0, .segment_bytes = 1 << 18},
        {.transport = network_, .state_machine = machine}, nullptr);
    if (started.ok()) on_disk_ = *std::move(started);
    return started.status();
  }

  // The result is valid until the next call.
  SessionOutcome Send(const SessionRequest& request) {
    std::string bytes;
    EncodeSessionRequest(request, bytes);
    ReplicaGroup::Await(
        [&] { return (response_ = ProposeAndWait(on_disk_->replica(), bytes)).ok(); }, "a leader");
    return DecodeSessionOutcome(*response_).value();
  }
  SessionOutcome Add(ClientId client) {
    return Send({.id = RequestId{client, {1}}, .payload = "+"});
  }

  // As ReplicaOnDisk::Start, which has no parameter for the file system.
  absl::Status Recover(FileSystem& files, const FoundingOptions& options) {
    EXPECT_THAT(MakeDirectories(files, options.directory), IsOk());
    absl::StatusOr<OpenedWal> log = Wal::Open(files, memory::BufferPool::Default(),
                                              {.directory = options.directory + "/wal",
                                               .cluster = options.cluster,
                                               .replica = options.id,
                                               .segment_bytes = 1 << 16});
    if (!log.ok()) return log.status();
    const auto store = SnapshotStore::Open(
        files, {.directory = options.directory + "/snapshots", .cluster = options.cluster});
    if (!store.ok()) return store.status();
    return RestoreState({.storage = *log->wal,
                         .log = std::move(log->recovered),
                         .snapshot = (*store)->newest(),
                         .open_snapshot = [&](EntryId last) { return OpenData(**store, last); },
                         .bootstrap = {.voters = {options.id}},
                         .checkpoints = true},
                        NewMachine())
        .status();
  }

  const CounterDatabase::Rows kBackup = {.count = 40,
                                         .last = {.term = {3}, .index = {90}},
                                         .outcomes = {{LogIndex{90}, "of the former group"}}};
  const VolatileDirectory directory_;
  PosixFileSystem files_;
  FoundingOptions options_ = {
      .cluster = ClusterId{2}, .id = ReplicaId{5}, .directory = directory_.path() + "/new/raft"};
  LocalTransport network_;
  CounterDatabase database_;
  size_t prefix_bytes_ = 10;
  std::optional<Machine> machine_;
  std::unique_ptr<ReplicaOnDisk> on_disk_;
  absl::StatusOr<std::string> response_;
};

TEST_F(FoundGroupTest, OnlyVoterStartsFromTheClockAtTheNewestLevel) {
  prefix_bytes_ = 5 << 20;  // more than a SnapshotWriter takes at once
  const EntryId earliest = ComputeRestoredStart({}, absl::Now()).value();
  ASSERT_THAT(Found(), IsOk());
  EXPECT_EQ(database_.synced.last, kBackup.last);
  EXPECT_EQ(database_.rows.outcomes, kBackup.outcomes);
  EXPECT_EQ(database_.frozen, 0);
  EXPECT_TRUE(machine_->sessions.sessions().raised());

  ASSERT_THAT(Start(NewMachine()), IsOk());
  EXPECT_EQ(Add(Send({}).client).outcome, "41");
  const NodeStatus node = on_disk_->replica().Status().node;
  EXPECT_GE(node.term, earliest.term);
  EXPECT_GE(node.snapshot_index, earliest.index);
  EXPECT_THAT(node.configuration.voters, ::testing::ElementsAre(options_.id));
  EXPECT_EQ(node.configuration.feature_level, (FeatureLevel{kNewestRaftLevel, 3}));
  EXPECT_NE(node.configuration.identity, kNoIdentity);

  ASSERT_THAT(Start(NewMachine()), IsOk());
  EXPECT_EQ(Add(Send({}).client).outcome, "42");
}

TEST_F(FoundGroupTest, ClientIdsExceedThoseOfEveryEarlierGroup) {
  ClientId former{1000};
  GroupIdentity identity = kNoIdentity;
  // The backup twice, then the restored group's database, and that of a group whose clock was
  // ahead.
  for (int round = 0; round < 5; ++round) {
    on_disk_ = nullptr;
    if (round < 2) database_.rows = kBackup;
    if (round == 3) database_.rows.last = {.term = {4'000'000'000}, .index = {uint64_t{1} << 51}};
    const EntryId last = database_.rows.last;
    options_.directory += "+";
    ASSERT_THAT(Found(), IsOk());
    ASSERT_THAT(Start(round % 2 == 0 ? NewMachine() : machine_->outer), IsOk());
    const ClientId client = Send({}).client;
    EXPECT_GT(client, former);
    EXPECT_EQ(Add(former).status, SessionStatus::kUnknownSession);
    EXPECT_EQ(Add(client).status, SessionStatus::kApplied);
    const NodeStatus node = on_disk_->replica().Status().node;
    EXPECT_GT(node.term, last.term);
    EXPECT_NE(std::exchange(identity, node.configuration.identity), node.configuration.identity);
    former = Send({}).client;
  }
}

TEST_F(FoundGroupTest, StateInMemoryOutlastsRestartsAndRefusesFormerClients) {
  MemoryCounter backup(40);
  SessionStateMachine backup_sessions(backup, {});
  PrefixingWrapper outer(backup_sessions);
  ASSERT_THAT(FoundGroup(files_, options_, outer), IsOk());

  for (const char* const count : {"41", "42"}) {
    MemoryCounter empty(0);
    SessionStateMachine sessions(empty, {});
    PrefixingWrapper machine(sessions);
    ASSERT_THAT(Start(machine), IsOk());
    const ClientId client = Send({}).client;
    EXPECT_GT(client, ClientId{1'000'000});
    EXPECT_EQ(Add(ClientId{1}).status, SessionStatus::kUnknownSession);
    EXPECT_EQ(Add(client).outcome, count);
    on_disk_ = nullptr;
  }
}

TEST_F(FoundGroupTest, AcceptsWhatARefusedStartOfAnotherClusterHasLeft) {
  ASSERT_EQ(Start(NewMachine(), {options_.id, ReplicaId{6}}).code(), Code::kDataLoss);
  options_.cluster = ClusterId{3};
  options_.id = ReplicaId{1};
  ASSERT_THAT(Found(), IsOk());
  ASSERT_THAT(Start(NewMachine()), IsOk());
  EXPECT_EQ(Add(Send({}).client).outcome, "41");
}

TEST_F(FoundGroupTest, RefusesADirectoryWithDataAndChangesNothing) {
  ASSERT_THAT(Found(), IsOk());
  EXPECT_EQ(Found().code(), Code::kAlreadyExists);  // a snapshot, and no entry

  options_.directory += "+";
  database_.rows = {};
  ASSERT_THAT(Start(NewMachine(), {options_.id}), IsOk());
  EXPECT_EQ(Add(Send({}).client).outcome, "1");
  Machine other(database_, 0);
  EXPECT_EQ(FoundGroup(files_, options_, other.outer).code(), Code::kUnavailable);
  EXPECT_EQ(Found().code(), Code::kAlreadyExists);  // entries, and no snapshot
  ASSERT_THAT(Start(NewMachine()), IsOk());
  EXPECT_EQ(Add(Send({}).client).outcome, "2");

  on_disk_ = nullptr;
  const std::string segment = options_.directory + "/wal/0000000000000001.wal";
  ASSERT_THAT(files_.Open(segment, OpenMode::kExisting).value()->Write(8, "damage"), IsOk());
  EXPECT_EQ(Found().code(), Code::kAlreadyExists);
}

TEST_F(FoundGroupTest, RefusesBadArgumentsBeforeItCreatesAnything) {
  for (const FoundingOptions& options :
       {FoundingOptions{.id = options_.id, .directory = options_.directory},
        FoundingOptions{.cluster = options_.cluster, .directory = options_.directory},
        FoundingOptions{.cluster = options_.cluster, .id = options_.id}}) {
    EXPECT_EQ(FoundGroup(files_, options, NewMachine()).code(), Code::kInvalidArgument);
  }
  for (const EntryId last : {EntryId{{1}, {UINT64_MAX}}, EntryId{{UINT64_MAX}, {1}}}) {
    database_.rows.last = last;
    EXPECT_EQ(Found().code(), Code::kInvalidArgument);
  }
  database_.rows.last = {};
  EXPECT_EQ(Found().code(), Code::kFailedPrecondition);
  EXPECT_TRUE(std::filesystem::is_empty(directory_.path()));
}

TEST_F(FoundGroupTest, NeedsItsDatabaseToBeDurable) {
  database_.sync_error = absl::InternalError("the disk failed");
  EXPECT_EQ(Found(), database_.sync_error);
  EXPECT_EQ(Start(NewMachine()).code(), Code::kDataLoss);
  database_.sync_error = absl::OkStatus();
  ASSERT_THAT(Found(), IsOk());
  database_.rows = {};
  EXPECT_EQ(Start(NewMachine()).code(), Code::kDataLoss);
}

TEST_F(FoundGroupTest, CrashAtAnyStepLeavesTheWholeGroupOrNothingThatStarts) {
  memory::SplitMix random(TestSeed());
  const FoundingOptions former = {.cluster = ClusterId{1}, .id = ReplicaId{1}, .directory = "/d"};
  options_.directory = former.directory;
  for (int variant = 0; variant < 12; ++variant) {
    int repeats = 0, completions = 0;
    for (uint64_t step = 1;; ++step) {
      SCOPED_TRACE(testing::Message() << "variant " << variant << ", step " << step);
      MemoryFileSystem disk;
      if (variant % 2 == 1) {
        ASSERT_EQ(Recover(disk, former).code(), Code::kDataLoss);
      }
      disk.DieAt(step);
      const absl::Status founded = FoundGroup(disk, options_, NewMachine());
      const bool has_died = disk.dead();
      disk.Crash(variant < 2 ? nullptr : &random);
      if (variant % 4 < 2 || founded.ok()) {
        if (Recover(disk, options_).ok()) {
          ASSERT_TRUE(machine_->sessions.sessions().raised());  // from the checkpoint
        } else {
          ASSERT_FALSE(founded.ok());
          ASSERT_FALSE(Recover(disk, former).ok());
        }
      }
      const absl::Status repeated = FoundGroup(disk, options_, NewMachine());
      ASSERT_TRUE(repeated.ok() || absl::IsAlreadyExists(repeated)) << repeated;
      ++(repeated.ok() ? repeats : completions);
      ASSERT_THAT(Recover(disk, options_), IsOk());
      if (!has_died) break;
    }
    EXPECT_GT(repeats, 10);
    EXPECT_LE(completions, 2);  // without a crash, and after the last rename
  }
}

}  // namespace
}  // namespace blixard::raft
