// The contract of store.h. It runs with SQLite, and in tests/examples/rocksdb_kv with RocksDB.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "examples/sqlite_kv/store.h"
#include "memory_optimization/split_mix.h"
#include "raft/testing/state_machine_checker.h"
#include "tests/examples/sqlite_kv/store_fixture.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::sqlite_kv {
namespace {

using raft::IsOk;
using raft::StatusIs;
using ::testing::_;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class StoreTest : public StoreFixture {
 protected:
  StoreTest() { Open("map"); }

  void OpenBackup(const std::string& name) {
    ASSERT_THAT(Store::CopyBackup(PathOf(name), PathOf(name + ".restored")), IsOk());
    Open(name + ".restored");
  }
};

TEST_F(StoreTest, BadCommandsAreOutcomesAndChangeNothing) {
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

TEST_F(StoreTest, SyncPrunesOutcomes) {
  PutPages(3);
  ASSERT_THAT(store_->Sync(raft::LogIndex{2}), IsOk());
  EXPECT_THAT(store_->ReadOutcomes(raft::LogIndex{2}), StatusIs(absl::StatusCode::kNotFound, _));
  EXPECT_THAT(store_->ReadOutcomes(raft::LogIndex{3}), IsOk());
}

TEST_F(StoreTest, CutOrDamagedSnapshotChangesNothing) {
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

TEST_F(StoreTest, InstallSurvivesAReopenWhileAViewHoldsTheOldState) {
  Apply("put key old");
  const std::string snapshot = BytesOf(*store_->FreezeDatabase());
  Apply("put key new");
  for (int round = 0; round < 3; ++round) {
    const auto view = store_->FreezeDatabase();
    ASSERT_THAT(Install(snapshot), IsOk());
  }
  Open("map");
  EXPECT_EQ(last_, raft::LogIndex{9000});
  EXPECT_EQ(Get("key"), "old");
}

TEST_F(StoreTest, RowsWithoutALastEntryAreRefused) {
  Apply("put key value");
  Stream rows(BytesOf(*store_->FreezeDatabase()));
  ASSERT_THAT(store_->RestoreDatabase({}, rows), IsOk());
  EXPECT_THAT(store_->ReadLastEntry(),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("no last entry")));
}

// Each entry adds 1, so a backup is consistent if its count equals its last index.
TEST_F(StoreTest, BackupDuringWritesHasOneState) {
  PutPages(500);
  constexpr int kBackups = 5;
  std::atomic<int> backups = 0;
  std::thread writer([&] {
    do {
      Apply("increment hits");
    } while (backups < kBackups);
  });
  for (; backups < kBackups; ++backups) {
    EXPECT_THAT(store_->BackUp(PathOf(absl::StrCat(backups.load()))), IsOk());
  }
  writer.join();
  for (int backup = 0; backup < kBackups; ++backup) {
    OpenBackup(absl::StrCat(backup));
    EXPECT_EQ(Get("hits"), last_.value == 500 ? "missing" : absl::StrCat(last_.value - 500));
    EXPECT_EQ(Get("key499").size(), 4096u);
  }
}

TEST_F(StoreTest, BackupThatBeginsDuringAnInstallHasOneState) {
  PutPages(100);
  Stream snapshot(BytesOf(*store_->FreezeDatabase()));
  Apply("put later value");
  std::future<absl::Status> backup;
  snapshot.on_read = [&] {
    if (backup.valid() || snapshot.position < snapshot.bytes.size() / 2) return;
    backup = std::async(std::launch::async, [&] { return store_->BackUp(PathOf("backup")); });
    backup.wait_for(std::chrono::milliseconds(100));  // it may also wait for the install
  };
  ASSERT_THAT(store_->RestoreDatabase({.term = {7}, .index = {9000}}, snapshot), IsOk());
  ASSERT_THAT(backup.get(), IsOk());
  OpenBackup("backup");
  EXPECT_EQ(Get("later"), last_.value == 9000 ? "missing" : "value");
  EXPECT_EQ(Get("key99").size(), 4096u);
}

constexpr uint64_t kCheckedKeys = 12;

std::string NextCommand(memory::SplitMix& random, raft::FeatureLevel) {
  constexpr const char* kVerbs[] = {"put", "put", "increment", "increment", "delete"};
  constexpr const char* kValues[] = {"", "", "", " 7", " two words", " 9223372036854775807"};
  const char* const verb = kVerbs[random.Below(std::size(kVerbs))];
  const uint64_t key = random.Below(kCheckedKeys);
  return absl::StrCat(verb, " key", key, kValues[random.Below(std::size(kValues))]);
}

std::string GetAllKeys(Store& store) {
  std::string text;
  for (uint64_t key = 0; key < kCheckedKeys; ++key) {
    const auto value = store.Get(absl::StrCat("key", key)).value();
    if (value.has_value()) absl::StrAppend(&text, key, "=", *value, "\n");
  }
  return text;
}

raft::CheckedReplica OpenChecked(const std::string& path) {
  const std::shared_ptr<Store> store = Store::Open(path).value();
  return {.state_machine = store,
          .reopen = [path] { return OpenChecked(path); },
          .read = [store] { return GetAllKeys(*store); }};
}

TEST(StoreCheckerTest, PassesWithAndWithoutCheckpoints) {
  const VolatileDirectory directory;
  int files = 0;
  const auto create = [&] { return OpenChecked(absl::StrCat(directory.path(), "/", ++files)); };
  for (const bool checkpoints : {false, true}) {
    EXPECT_THAT(raft::CheckStateMachine({.create = create,
                                         .next_request = NextCommand,
                                         .seed = TestSeed(),
                                         .steps = 300,
                                         .config = {.checkpoints = checkpoints},
                                         .replay_delay = absl::ZeroDuration(),
                                         .runs = 10}),
                IsOk());
  }
}

}  // namespace
}  // namespace blixard::sqlite_kv
