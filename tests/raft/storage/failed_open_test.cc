// The log and the snapshot store, with a shortage of descriptors at each open in turn.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "raft/storage/descriptor_shortage.h"
#include "raft/storage/snapshot_store.h"
#include "tests/raft/storage/log_model.h"
#include "tests/raft/storage/memory_file_system.h"
#include "tests/raft/storage/snapshot_text.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/wal_fixture.h"

namespace blixard::raft {
namespace {

class WalFailedOpenTest : public WalFixture {
 protected:
  enum class Reaction : uint8_t { kRetry, kGiveUp };

  // Runs `check` after a workload whose n-th open fails, for each n and both kinds of log.
  void ForEachOpen(uint64_t count, Reaction reaction, const std::function<void()>& check) {
    reaction_ = reaction;
    for (const uint64_t segment_bytes : {kSegmentBytes, 2 * kSegmentBytes}) {
      options_.segment_bytes = segment_bytes;
      options_.first_segment_bytes = segment_bytes > kSegmentBytes ? kSegmentBytes : 0;
      uint64_t first = 1;
      for (; RunWithShortage({.first = first, .count = count}); ++first) {
        SCOPED_TRACE(absl::StrCat("open ", first, ", segments of ", segment_bytes));
        check();
      }
      EXPECT_GT(first, 20U);
    }
  }

  // The states in which the interrupted call may leave the log.
  std::vector<LogModel> allowed_;

 private:
  // Returns whether an open failed.
  bool RunWithShortage(const MemoryFileSystem::Shortage& shortage) {
    wal_.reset();
    files_.Replace();
    model_ = {};
    has_given_up_ = false;
    Start();
    const uint64_t before = files_.failed_opens();
    files_.FailOpens(shortage);
    Call([&] { return wal_->SaveFoundingMark(GroupIdentity{7}); }, {model_});
    for (int round = 0; round < 3; ++round) {
      for (const uint64_t entries : {1, 2, 9, 1}) Append(entries);  // 9 fill several segments
      Compact();
      if (!has_given_up_) Prepare();
      for (int i = 0; i < 50; ++i) Install();  // their frames fill a segment too
    }
    files_.FailOpens({.count = 0});
    return files_.failed_opens() > before;
  }

  void Call(const std::function<absl::Status()>& call, const std::vector<LogModel>& steps) {
    if (has_given_up_) return;
    allowed_ = steps;
    allowed_.push_back(model_);
    absl::Status status = call();
    has_given_up_ = IsDescriptorShortage(status) && reaction_ == Reaction::kGiveUp;
    if (has_given_up_) return;
    for (int i = 0; i < 10 && IsDescriptorShortage(status); ++i) status = call();
    ASSERT_THAT(status, IsOk());
    ASSERT_THAT(wal_->Sync(), IsOk());
    model_ = steps.back();
    allowed_ = {model_};
  }

  void Append(uint64_t count) {
    std::vector<Entry> entries;
    for (uint64_t i = 1; i <= count; ++i) {
      entries.push_back(
          MakeEntry({.term = {1}, .index = model_.last_index() + i}, std::string(1000, 'x')));
    }
    const HardState state = {.term = {1}, .commit = entries.back().index};
    Call([&] { return wal_->Append(state, entries); }, StepsOfAppend(model_, state, entries));
  }

  void Compact() {
    const EntryId through = model_.IdAt(model_.last_index());
    LogModel after = model_;
    after.CompactThrough(through);
    Call([&] { return wal_->CompactThrough(through); }, {after});
  }

  void Install() {
    const EntryId last = {.term = {1}, .index = model_.last_index() + 1};
    const HardState state = {.term = {1}, .commit = last.index};
    LogModel after = model_;
    after.InstallSnapshot(last, state);
    Call([&] { return wal_->InstallSnapshot(last, state); }, {after});
  }

  Reaction reaction_ = Reaction::kRetry;
  bool has_given_up_ = false;
};

TEST_F(WalFailedOpenTest, RepeatedCallIsDurableAndLeaksNoFile) {
  for (const uint64_t count : {1, 3}) {
    ForEachOpen(count, Reaction::kRetry, [this] {
      Prepare();
      EXPECT_EQ(Names(".wal").size(), wal_->stats().segments);
      EXPECT_LE(Names(".free").size(), options_.max_free_segments);
      EXPECT_THAT(Names(".unfinished"), testing::IsEmpty());
      files_.Crash();
      ReopenExpecting(model_);
    });
  }
}

TEST_F(WalFailedOpenTest, PowerLossDuringTheShortageLosesNothingSynced) {
  memory::SplitMix random(1);
  for (memory::SplitMix* survivors : {static_cast<memory::SplitMix*>(nullptr), &random}) {
    ForEachOpen(UINT64_MAX, Reaction::kGiveUp, [&] {
      files_.FailOpens({});
      Prepare();
      files_.Crash(survivors);
      const auto opened = Open();
      ASSERT_THAT(opened, IsOk());
      EXPECT_THAT(allowed_, testing::Contains(ModelOf(opened->recovered)));
    });
  }
}

TEST_F(WalFailedOpenTest, SyncThatFailsAfterTheShortageIsFinal) {
  Start();
  Prepare();
  Fill(3);
  const std::vector<Entry> entries = {Next(1, std::string(1000, 'x'))};
  files_.FailOpens({.count = 1});
  ASSERT_TRUE(IsDescriptorShortage(wal_->Append({}, entries)));
  files_.FailSync(1);
  const absl::Status failed = wal_->Append({}, entries);
  EXPECT_THAT(failed.message(), testing::HasSubstr("fsync of directory"));
  const uint64_t syncs = files_.syncs();
  EXPECT_EQ(wal_->Append({}, entries), failed);
  EXPECT_EQ(files_.syncs(), syncs);
}

class StoreFailedOpenTest : public testing::Test {
 protected:
  void Reopen() {
    store_.reset();
    store_ =
        SnapshotStore::Open(files_, {.directory = "/snapshots", .cluster = ClusterId{1}}).value();
  }
  absl::Status Write(uint64_t index) {
    return WriteSnapshot(*store_, MetaOf(index), StreamOf(index, 300));
  }

  MemoryFileSystem files_;
  std::unique_ptr<SnapshotStore> store_;
};

TEST_F(StoreFailedOpenTest, SnapshotLeavesNoFileAndCanBeWrittenAgain) {
  Reopen();
  for (const uint64_t open : {1, 2}) {  // the file, and the directory
    const std::vector<std::string> paths = files_.Paths();
    files_.FailOpens({.first = open, .count = 1});
    EXPECT_TRUE(IsDescriptorShortage(Write(open)));
    EXPECT_FALSE(store_->HasThrough(LogIndex{open}));
    EXPECT_EQ(files_.Paths(), paths);
    ASSERT_THAT(Write(open), IsOk());
    files_.Crash();
    Reopen();
    EXPECT_EQ(ReadNewest(*store_).value(), StreamOf(open, 300));
  }
}

TEST_F(StoreFailedOpenTest, SnapshotOfTheSameEntryIsNotLost) {
  Reopen();
  ASSERT_THAT(Write(5), IsOk());
  files_.FailOpens({.first = 2, .count = 1});
  EXPECT_TRUE(IsDescriptorShortage(Write(5)));
  EXPECT_EQ(ReadNewest(*store_).value(), StreamOf(5, 300));
  store_->MarkUnreadable(MetaOf(5).last, absl::UnknownError("a transient error"));
  files_.FailOpens({.first = 2, .count = 1});
  EXPECT_TRUE(IsDescriptorShortage(Write(5)));
  Reopen();
  EXPECT_EQ(ReadNewest(*store_).value(), StreamOf(5, 300));
}

TEST_F(StoreFailedOpenTest, SweepOfDamagedSnapshotsMayFail) {
  Reopen();
  ASSERT_THAT(Write(5), IsOk());
  store_->MarkUnreadable(MetaOf(5).last, absl::DataLossError("a bad checksum"));
  files_.FailOpens({.first = 3, .count = 1});
  EXPECT_TRUE(IsDescriptorShortage(Write(6)));
  EXPECT_THAT(store_->status(), IsOk());
  EXPECT_EQ(ReadNewest(*store_).value(), StreamOf(6, 300));
}

}  // namespace
}  // namespace blixard::raft
