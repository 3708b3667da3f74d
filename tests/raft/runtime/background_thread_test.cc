#include "raft/runtime/replica/background_thread.h"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/checksum.h"
#include "raft/core/configuration.h"
#include "raft/core/entry.h"
#include "raft/storage/posix_file.h"
#include "raft/storage/wal.h"

namespace blixard::raft {
namespace {

class NoTransport : public Transport {
  void Send(const Message&) override {}
  void Flush() override {}
};

// Closing a connection takes until the test says so.
class SlowTransport : public NoTransport {
 public:
  void SetMembers(const Configuration& members) override {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return open_; });
    told_.push_back(members);
    changed_.notify_all();
  }
  void SetOpen(bool open) {
    const std::lock_guard lock(mutex_);
    open_ = open;
    changed_.notify_all();
  }
  void Await(const Configuration& members) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !told_.empty() && told_.back() == members; });
  }
  size_t told() {
    const std::lock_guard lock(mutex_);
    return told_.size();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool open_ = true;                 // guarded by mutex_
  std::vector<Configuration> told_;  // guarded by mutex_
};

class NoStorage : public LogStorage {
  absl::Status Append(const std::optional<HardState>&, absl::Span<const Entry>) override {
    return absl::OkStatus();
  }
  absl::Status Sync() override { return absl::OkStatus(); }
  absl::Status CompactThrough(EntryId) override { return absl::OkStatus(); }
  absl::Status InstallSnapshot(EntryId, const HardState&) override { return absl::OkStatus(); }
  absl::Status SaveFoundingMark(GroupIdentity) override { return absl::OkStatus(); }
  bool PrepareStep() override { return false; }
  bool WantsPrepare() const override { return false; }
  LogSpace space() const override { return {}; }
  LogStorageStats stats() const override { return {}; }
};

Configuration Voters(uint64_t count) {
  Configuration members;
  for (uint64_t id = 1; id <= count; ++id) members.voters.push_back(ReplicaId{id});
  return members;
}

TEST(BackgroundThreadTest, NobodyWaitsForATransportThatClosesConnections) {
  NoStorage storage;
  SlowTransport transport;
  BackgroundThread background(storage, transport);
  background.TellMembers(Voters(3));
  transport.Await(Voters(3));
  transport.SetOpen(false);
  for (uint64_t count : {2, 1, 4}) background.TellMembers(Voters(count));  // returns
  EXPECT_EQ(transport.told(), 1u);
  transport.SetOpen(true);
  transport.Await(Voters(4));
  EXPECT_LE(transport.told(), 3u) << "what was outdated before its turn is skipped";
}

TEST(BackgroundThreadTest, TellsNothingAfterStop) {
  NoStorage storage;
  SlowTransport transport;
  BackgroundThread background(storage, transport);
  background.Stop();
  background.TellMembers(Voters(3));
  EXPECT_EQ(transport.told(), 0u);
}

Entry MakeEntry(uint64_t index, size_t bytes) {
  const std::string payload(bytes, 'x');
  Entry entry{.term = {1},
              .index = {index},
              .type = EntryType::kCommand,
              .payload_crc32c = PayloadCrc32c(payload),
              .payload = {}};
  entry.payload = *memory::BufferPool::Default().AcquireCopy(payload);
  return entry;
}

void WaitUntilPrepared(Wal& wal) {
  while (wal.WantsPrepare()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

TEST(BackgroundThreadTest, AppendsFindTheNextSegmentReady) {
  PosixFileSystem files;
  NoTransport transport;
  absl::StatusOr<OpenedWal> opened =
      Wal::Open(files, memory::BufferPool::Default(),
                {.directory = absl::StrCat(::testing::TempDir(), "background_thread"),
                 .cluster = ClusterId{1},
                 .replica = ReplicaId{1},
                 .segment_bytes = 64 << 10});
  ASSERT_TRUE(opened.ok()) << opened.status();
  Wal& wal = *opened->wal;
  const uint64_t inline_at_open = wal.stats().segments_inline;
  BackgroundThread preparer(wal, transport);
  for (uint64_t i = 1; i <= 100; ++i) {
    WaitUntilPrepared(wal);
    const HardState state{.term = {1}, .vote = ReplicaId{1}, .commit = {i}};
    ASSERT_TRUE(wal.Append(state, {MakeEntry(i, 4000)}).ok());
    ASSERT_TRUE(wal.Sync().ok());
    if (i % 20 == 0) {
      ASSERT_TRUE(wal.CompactThrough({.term = {1}, .index = {i}}).ok());
    }
    preparer.WakeIfWanted();
  }
  EXPECT_EQ(wal.stats().segments_inline, inline_at_open);
  EXPECT_GT(wal.stats().segments_recycled, 0u);
}

TEST(BackgroundThreadTest, StopsWhileThereIsWork) {
  PosixFileSystem files;
  NoTransport transport;
  absl::StatusOr<OpenedWal> opened =
      Wal::Open(files, memory::BufferPool::Default(),
                {.directory = absl::StrCat(::testing::TempDir(), "background_thread_stop"),
                 .cluster = ClusterId{1},
                 .replica = ReplicaId{1},
                 .segment_bytes = 8 << 20});
  ASSERT_TRUE(opened.ok()) << opened.status();
  for (int i = 0; i < 3; ++i) BackgroundThread preparer(*opened->wal, transport);
  while (opened->wal->PrepareStep()) {
  }
  EXPECT_FALSE(opened->wal->WantsPrepare());
}

}  // namespace
}  // namespace blixard::raft
