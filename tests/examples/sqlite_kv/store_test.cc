// The state machine of examples/sqlite_kv, on real SQLite and without a replica.
#include "examples/sqlite_kv/store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/snapshots/snapshot_access.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/examples/sqlite_kv/sync_observer.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::sqlite_kv {
namespace {

namespace fs = std::filesystem;
using raft::IsOk;
using raft::StatusIs;
using ::testing::_;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

struct Stream final : raft::SnapshotSink, raft::SnapshotSource {
  explicit Stream(std::string content = "") : bytes(std::move(content)) {}

  absl::Status Write(absl::string_view more) override {
    absl::StrAppend(&bytes, more);
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    const size_t size = bytes.copy(into.data(), std::min<size_t>(into.size(), 1000), position);
    position += size;
    return size;
  }

  std::string bytes;
  size_t position = 0;
};

struct LastOutcome final : raft::OutcomeSink {
  void Set(size_t, absl::string_view outcome) override { text = std::string(outcome); }
  void StopReplica(const absl::Status& error) override { text = "stopped: " + error.ToString(); }

  std::string text;
};

std::string BytesOf(raft::StateView& view) {
  Stream stream;
  EXPECT_THAT(view.WriteTo(stream), IsOk());
  return stream.bytes;
}

class SqliteStoreTest : public ::testing::Test {
 protected:
  SqliteStoreTest() { Open("map"); }

  std::string PathOf(const std::string& name) const { return directory_.path() + "/" + name; }

  void Open(const std::string& name) {
    store_ = Store::Open(PathOf(name)).value();
    last_ = raft::SnapshotAccess::Open(*store_, /*checkpoints=*/true).value().index;
    synced_.clear();
  }

  std::string Apply(absl::string_view command) {
    std::string payload;
    raft::AppendPassThroughRequest(command, payload);
    LastOutcome outcome;
    last_ = last_ + 1;
    store_->Apply({.term = {1}, .index = last_}, payload, outcome);
    return outcome.text;
  }

  // Each value is new, because SQLite skips pages that stay the same.
  void PutPages(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string value(4096, static_cast<char>('a' + (last_.value % 23)));
      ASSERT_EQ(Apply(absl::StrCat("put key", i, " ", value)), "ok");
    }
  }

  absl::Status Install(const std::string& bytes) {
    Stream stream(bytes);
    return store_->RestoreDatabase({.term = {7}, .index = {9000}}, stream);
  }

  std::string Get(absl::string_view key) { return store_->Get(key).value().value_or("missing"); }
  uintmax_t WalBytes() const { return fs::file_size(PathOf("map-wal")); }

  // Keeps a copy of what each sync has made durable.
  void KeepSyncedFiles() {
    on_sync_ = [](const std::string& path) {
      return fs::copy_file(path, path + ".synced", fs::copy_options::overwrite_existing);
    };
    on_sync_(PathOf("map"));
  }

  // Reopens the store after a power failure that has lost every write without a sync.
  void LosePower() {
    on_sync_ = nullptr;
    for (const std::string suffix : {"", "-wal"}) {
      fs::rename(PathOf("map" + suffix + ".synced"), PathOf("survivor" + suffix));
    }
    Open("survivor");
  }

  VolatileDirectory directory_;
  std::vector<std::string> synced_;  // names of files
  std::function<bool(const std::string&)> on_sync_;
  SyncObserver observer_{[this](const std::string& path) {
    synced_.push_back(fs::path(path).filename());
    return !on_sync_ || on_sync_(path);
  }};
  std::unique_ptr<Store> store_;
  raft::LogIndex last_;
};

TEST_F(SqliteStoreTest, BadCommandsAreOutcomesAndChangeNothing) {
  EXPECT_EQ(Apply("put text two words"), "ok");
  EXPECT_EQ(Apply("put empty"), "ok");
  EXPECT_EQ(Apply("put large 9223372036854775806"), "ok");
  EXPECT_EQ(Apply("increment large"), "ok 9223372036854775807");
  EXPECT_EQ(Apply("increment new"), "ok 1");
  const std::string before = BytesOf(*store_->FreezeDatabase());
  for (const char* bad : {"", "put", "put  value", "increment", "increment new 2", "delete text",
                          "increment text", "increment empty", "increment large"}) {
    EXPECT_THAT(Apply(bad), StartsWith("error: ")) << bad;
  }
  EXPECT_EQ(BytesOf(*store_->FreezeDatabase()), before);
  EXPECT_EQ(Get("text"), "two words");
  EXPECT_EQ(Get("empty"), "");
  EXPECT_EQ(Get("other"), "missing");
}

TEST_F(SqliteStoreTest, ExecuteNeverSyncs) {
  const std::string snapshot = BytesOf(*store_->FreezeDatabase());
  const std::pair<const char*, std::function<void()>> steps[] = {
      {"a sync", [&] { ASSERT_THAT(store_->Sync({}), IsOk()); }},
      {"a view", [&] { store_->FreezeDatabase(); }},
      {"an install", [&] { ASSERT_THAT(Install(snapshot), IsOk()); }},
      {"a start", [&] { Open("other"); }}};
  for (const auto& [name, step] : steps) {
    step();
    synced_.clear();
    PutPages(400);  // SQLite's own checkpoint would come after 1,000 pages
    EXPECT_THAT(synced_, IsEmpty()) << "after " << name;
  }
}

// A failed Sync stops the replica, which a burst of clients must not do.
TEST_F(SqliteStoreTest, SyncNeedsNoFreeDescriptor) {
  const auto sync_without_descriptors = [&] {
    rlimit limit{};
    getrlimit(RLIMIT_NOFILE, &limit);
    const rlimit none = {.rlim_cur = 0, .rlim_max = limit.rlim_max};
    setrlimit(RLIMIT_NOFILE, &none);
    absl::Status status = store_->Sync({});
    setrlimit(RLIMIT_NOFILE, &limit);
    return status;
  };
  PutPages(3);
  EXPECT_THAT(sync_without_descriptors(), IsOk());
  ASSERT_THAT(Install(BytesOf(*store_->FreezeDatabase())), IsOk());
  EXPECT_THAT(sync_without_descriptors(), IsOk());
}

// The WAL is copied up to the reader's position already, so a WAL checkpoint has nothing to do.
TEST_F(SqliteStoreTest, SyncBesideAnOpenReaderSurvivesAPowerFailure) {
  KeepSyncedFiles();
  PutPages(3);
  auto view = store_->FreezeDatabase();
  ASSERT_THAT(store_->Sync({}), IsOk());
  EXPECT_EQ(Apply("increment hits"), "ok 1");
  synced_.clear();
  ASSERT_THAT(store_->Sync({}), IsOk());  // prunes nothing
  EXPECT_THAT(synced_, Contains("map-wal"));
  EXPECT_EQ(Apply("increment hits"), "ok 2");
  LosePower();
  EXPECT_EQ(last_, raft::LogIndex{4});
  EXPECT_EQ(Get("hits"), "1");
}

TEST_F(SqliteStoreTest, SyncKeepsWhatTheWalHeldBeforeItStartedOver) {
  KeepSyncedFiles();
  for (int round = 0; round < 3; ++round) {
    PutPages(10);
    ASSERT_THAT(store_->Sync({}), IsOk());
  }
  const std::string value = Get("key9");
  PutPages(10);
  LosePower();
  EXPECT_EQ(last_, raft::LogIndex{30});
  EXPECT_EQ(Get("key9"), value);
}

TEST_F(SqliteStoreTest, SyncPrunesOutcomes) {
  PutPages(3);
  ASSERT_THAT(store_->Sync(raft::LogIndex{2}), IsOk());
  EXPECT_THAT(store_->ReadOutcomes(raft::LogIndex{2}), StatusIs(absl::StatusCode::kNotFound, _));
  EXPECT_THAT(store_->ReadOutcomes(raft::LogIndex{3}), IsOk());
}

TEST_F(SqliteStoreTest, FailedSyncIsNotForgotten) {
  PutPages(1);
  on_sync_ = [](const std::string&) { return false; };
  store_->FreezeDatabase();  // its end syncs
  on_sync_ = nullptr;
  EXPECT_THAT(store_->Sync({}), StatusIs(absl::StatusCode::kInternal, HasSubstr("I/O error")));
}

// The writes come from within the first two syncs, so they would deadlock if those held the writer.
TEST_F(SqliteStoreTest, WritesGoOnDuringSyncAndTheWalStaysBounded) {
  on_sync_ = [&](const std::string&) {
    if (synced_.size() <= 2) PutPages(5);
    return true;
  };
  uintmax_t first_round = 0;
  for (int round = 0; round < 10; ++round) {
    PutPages(20);
    synced_.clear();
    ASSERT_THAT(store_->Sync(last_), IsOk());
    if (round == 0) first_round = WalBytes();
  }
  on_sync_ = nullptr;
  EXPECT_EQ(last_, raft::LogIndex{300});
  EXPECT_LT(WalBytes(), 2 * first_round);
}

// As without checkpoints.
TEST_F(SqliteStoreTest, WalStaysBoundedIfEverySyncMeetsAReader) {
  uintmax_t first_round = 0;
  for (int round = 0; round < 10; ++round) {
    const auto view = store_->FreezeDatabase();
    PutPages(10);
    ASSERT_THAT(store_->Sync(last_), IsOk());
    PutPages(10);
    if (round == 0) first_round = WalBytes();
  }
  EXPECT_LT(WalBytes(), 2 * first_round);
}

TEST_F(SqliteStoreTest, InstallReplacesEverythingAndLeavesNoLargeWal) {
  PutPages(300);
  const std::string snapshot = BytesOf(*store_->FreezeDatabase());
  Apply("put later value");
  ASSERT_THAT(Install(snapshot), IsOk());
  EXPECT_LT(WalBytes(), snapshot.size() / 10);
  EXPECT_EQ(store_->ReadLastEntry().value(), (raft::EntryId{.term = {7}, .index = {9000}}));
  EXPECT_THAT(store_->ReadOutcomes(last_), StatusIs(absl::StatusCode::kNotFound, _));
  EXPECT_EQ(BytesOf(*store_->FreezeDatabase()), snapshot);
}

TEST_F(SqliteStoreTest, CutOrDamagedSnapshotChangesNothing) {
  Apply("put b 1");
  Apply("put c 22");
  const std::string good = BytesOf(*store_->FreezeDatabase());
  Apply("put a kept");
  const std::string before = BytesOf(*store_->FreezeDatabase());
  std::vector<std::string> bad = {good + '\0'};
  for (size_t i = 0; i < good.size(); ++i) {
    bad.push_back(good.substr(0, i));
    bad.emplace_back(good)[i] ^= 1;
  }
  for (const bool has_reader : {false, true}) {
    const auto view = has_reader ? store_->FreezeDatabase() : nullptr;
    for (const std::string& bytes : bad) {
      ASSERT_THAT(Install(bytes), StatusIs(absl::StatusCode::kDataLoss, _));
    }
    EXPECT_EQ(BytesOf(*store_->FreezeDatabase()), before);
    EXPECT_EQ(store_->ReadLastEntry().value().index, last_);
    EXPECT_THAT(store_->ReadOutcomes(last_), IsOk());
  }
  const auto view = store_->FreezeDatabase();
  ASSERT_THAT(Install(good), IsOk());
  EXPECT_EQ(Get("a"), "missing");
  EXPECT_EQ(BytesOf(*view), before);
}

std::string NextCommand(memory::SplitMix& random, raft::FeatureLevel) {
  constexpr const char* kVerbs[] = {"put", "put", "increment", "increment", "delete"};
  constexpr const char* kValues[] = {"", "", "", " 7", " two words", " 9223372036854775807"};
  const char* const verb = kVerbs[random.Below(std::size(kVerbs))];
  const uint64_t key = random.Below(12);
  return absl::StrCat(verb, " key", key, kValues[random.Below(std::size(kValues))]);
}

raft::CheckedReplica OpenChecked(const std::string& path) {
  return {.state_machine = Store::Open(path).value(),
          .reopen = [path] { return OpenChecked(path); }};
}

TEST(SqliteStoreCheckerTest, PassesWithAndWithoutCheckpoints) {
  const VolatileDirectory directory;
  int files = 0;
  const auto create = [&] { return OpenChecked(absl::StrCat(directory.path(), "/", ++files)); };
  for (const bool checkpoints : {true, false}) {
    EXPECT_THAT(raft::CheckStateMachine({.create = create,
                                         .next_request = NextCommand,
                                         .seed = TestSeed(),
                                         .steps = 300,
                                         .config = {.checkpoints = checkpoints},
                                         .replay_delay = absl::ZeroDuration()}),
                IsOk());
  }
}

}  // namespace
}  // namespace blixard::sqlite_kv
