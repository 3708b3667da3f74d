// How the store of examples/sqlite_kv uses SQLite: its syncs, its WAL and its locks.
#include "examples/sqlite_kv/store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "examples/sqlite_kv/connection.h"
#include "tests/examples/sqlite_kv/store_fixture.h"
#include "tests/examples/sqlite_kv/sync_observer.h"
#include "tests/raft/storage/status_matchers.h"

namespace blixard::sqlite_kv {
namespace {

namespace fs = std::filesystem;
using raft::IsOk;
using raft::StatusIs;
using ::testing::_;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class SqliteStoreTest : public StoreFixture {
 protected:
  SqliteStoreTest() {
    Open("map");
    synced_.clear();
  }
  ~SqliteStoreTest() override { store_ = nullptr; }  // before the observer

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

  std::vector<std::string> synced_;  // names of files
  std::function<bool(const std::string&)> on_sync_;
  SyncObserver observer_{[this](const std::string& path) {
    synced_.push_back(fs::path(path).filename());
    return !on_sync_ || on_sync_(path);
  }};
};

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

TEST_F(SqliteStoreTest, BackupIsSynced) {
  PutPages(3);
  KeepSyncedFiles();
  ASSERT_THAT(store_->BackUp(PathOf("backup")), IsOk());
  on_sync_ = nullptr;
  Open("backup.synced");
  EXPECT_EQ(last_, raft::LogIndex{3});
  on_sync_ = [](const std::string&) { return false; };
  EXPECT_THAT(store_->BackUp(PathOf("other")), StatusIs(absl::StatusCode::kInternal, _));
}

// The backup pauses in its first sync, while it still reads. The calls would deadlock if it held
// the writer, and the install would fail if it blocked that commit.
TEST_F(SqliteStoreTest, WritesAndInstallsGoOnDuringABackup) {
  const std::string empty = BytesOf(*store_->FreezeDatabase());
  PutPages(3);
  bool has_paused = false;
  on_sync_ = [&](const std::string& path) {
    if (!path.starts_with(PathOf("backup")) || std::exchange(has_paused, true)) return true;
    EXPECT_EQ(Apply("put later value"), "ok");
    EXPECT_THAT(Install(empty), IsOk());
    return true;
  };
  ASSERT_THAT(store_->BackUp(PathOf("backup")), IsOk());
  EXPECT_TRUE(has_paused);
  on_sync_ = nullptr;
  Open("backup");
  EXPECT_EQ(last_, raft::LogIndex{3});
  EXPECT_EQ(Get("later"), "missing");
}

// In its rollback journal, the install could not commit beside a reader.
TEST_F(SqliteStoreTest, BackupDoesNotReadDuringAnInstall) {
  Apply("put key old");
  Stream snapshot(BytesOf(*store_->FreezeDatabase()));
  std::future<absl::Status> backup;
  snapshot.on_read = [&] {
    if (backup.valid()) return;
    backup = std::async(std::launch::async, [&] { return store_->BackUp(PathOf("backup")); });
    EXPECT_EQ(backup.wait_for(std::chrono::milliseconds(200)), std::future_status::timeout);
  };
  ASSERT_THAT(store_->RestoreDatabase({.term = {7}, .index = {9000}}, snapshot), IsOk());
  ASSERT_THAT(backup.get(), IsOk());
  Open("backup");
  EXPECT_EQ(last_, raft::LogIndex{9000});
}

TEST_F(SqliteStoreTest, ViewRefusesImportedRowsThatANewMemberWouldReadDifferently) {
  for (const char* row : {"'text', x'00'", "x'', x'00'", "x'00', zeroblob(1048577)"}) {
    const std::string script = std::string("DELETE FROM map; INSERT INTO map VALUES (") + row + ")";
    ASSERT_THAT(Connection::Open(PathOf("map")).value()->RunScript(script.c_str()), IsOk());
    Stream stream;
    EXPECT_THAT(store_->FreezeDatabase()->WriteTo(stream),
                StatusIs(absl::StatusCode::kFailedPrecondition, _))
        << row;
  }
}

}  // namespace
}  // namespace blixard::sqlite_kv
