// The mutants F5 name these tests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "tests/raft/storage/wal_fixture.h"
#include "tests/seed.h"

namespace blixard::raft {
namespace {

// A log that is overwritten, replaced by snapshots, compacted, kept and restarted at random.
class RandomHistory {
 public:
  explicit RandomHistory(uint64_t seed) : random_(seed), scale_(seed % 8 == 0 ? 256 : 1) { Open(); }

  void Step() {
    const uint64_t draw = random_.Below(100);
    if (draw < 20) ++term_;
    if (draw < 15) all_.resize(commit_ + 1 + random_.Below(all_.size() - commit_));
    if (draw == 20 || draw == 21) Install();
    if (draw >= 22 && draw < 32) {
      base_ += random_.Below(commit_ - base_ + 1);
      ASSERT_THAT(wal_->CompactThrough(all_[base_].id()), IsOk());
    }
    if (draw >= 32 && draw < 38) ChangeWish();
    if (draw >= 38 && draw < 41) {
      wal_.reset();
      files_.Crash(&random_);
      Open();
    }
    if (!keeps_) promised_ = base_;
    Append();
    while (random_.Below(2) == 0 && wal_->PrepareStep()) {
    }
  }

  void ExpectCommittedEntries() const {
    const LogHistory& history = *wal_->history();
    // A restart may find the base at the very end of a segment that is gone.
    ASSERT_LE(history.first().value, promised_ + 1);
    ASSERT_GE(history.first().value, installed_);
    for (uint64_t after = commit_ - std::min<uint64_t>(commit_, 40); after < commit_; ++after) {
      std::vector<Entry> entries;
      const absl::StatusOr<Term> term = history.Read({after}, {commit_}, entries);
      if (after < history.first().value) {
        ASSERT_TRUE(absl::IsNotFound(term.status())) << after << ": " << term.status();
        continue;
      }
      ASSERT_THAT(term, IsOk()) << "after " << after;
      ASSERT_EQ(*term, all_[after].term);
      ASSERT_FALSE(entries.empty());
      ASSERT_LE(after + entries.size(), commit_);
      for (size_t i = 0; i < entries.size(); ++i) {
        ASSERT_EQ(entries[i].id(), all_[after + 1 + i].id());
        ASSERT_TRUE(entries[i].payload.view() == all_[after + 1 + i].payload.view());
      }
    }
  }

 private:
  void Open() {
    const WalOptions options = {.directory = "/wal",
                                .cluster = ClusterId{1},
                                .replica = ReplicaId{2},
                                .segment_bytes = 4096 * scale_};
    wal_ = std::move(Wal::Open(files_, memory::BufferPool::Default(), options).value().wal);
    keeps_ = false;
  }

  void Install() {
    base_ = promised_ = installed_ = commit_ += 1 + random_.Below(6);
    all_.resize(commit_ + 1);
    all_.back() = MakeEntry({.term = {++term_}, .index = {commit_}}, "");
    ASSERT_THAT(wal_->InstallSnapshot(all_.back().id(), {.term = {term_}}), IsOk());
  }

  void ChangeWish() {
    keeps_ = random_.Below(4) > 0;
    promised_ += random_.Below(base_ - promised_ + 1);
    wal_->history()->KeepAfter(keeps_ ? std::optional(LogIndex{promised_}) : std::nullopt);
  }

  void Append() {
    const size_t first = all_.size();
    for (uint64_t count = 1 + random_.Below(4); count > 0; --count) {
      std::string payload = absl::StrCat(random_.Next());
      payload.resize(random_.Below(10) == 0 ? 0 : random_.Below(1200 * scale_), 'p');
      all_.push_back(MakeEntry({.term = {term_}, .index = {all_.size()}}, payload));
    }
    if (random_.Below(3) == 0) commit_ += random_.Below(first - commit_);
    ASSERT_THAT(wal_->Append(HardState{.term = {term_}, .commit = {commit_}},
                             absl::MakeConstSpan(all_).subspan(first)),
                IsOk());
    ASSERT_THAT(wal_->Sync(), IsOk());
  }

  memory::SplitMix random_;
  const uint64_t scale_;  // 256: a segment has several runs, and an entry can exceed one
  MemoryFileSystem files_;
  std::unique_ptr<Wal> wal_;
  std::vector<Entry> all_{1};  // by index
  uint64_t term_ = 1;
  uint64_t commit_ = 0;
  uint64_t base_ = 0;
  uint64_t installed_ = 0;
  uint64_t promised_ = 0;  // what follows it must be readable
  bool keeps_ = false;
};

class SegmentHistoryTest : public WalFixture {
 protected:
  // Ten segments of three entries are given up, while a peer has entry 7.
  void KeepAfterSeven() {
    Start();
    Fill(31);
    history().KeepAfter(LogIndex{7});
    CompactThrough(30);
    Prepare();
  }

  LogHistory& history() { return *wal_->history(); }
};

TEST_F(SegmentHistoryTest, ReadsTheCommittedEntriesWhateverHappenedToTheLog) {
  const uint64_t first_seed = TestSeed();
  for (uint64_t seed = first_seed; seed < first_seed + 16; ++seed) {
    RandomHistory history(seed);
    for (int step = 0; step < (seed % 8 == 0 ? 40 : 300); ++step) {
      SCOPED_TRACE(absl::StrCat("seed ", seed, ", step ", step));
      ASSERT_NO_FATAL_FAILURE(history.Step());
      ASSERT_NO_FATAL_FAILURE(history.ExpectCommittedEntries());
    }
  }
}

TEST_F(SegmentHistoryTest, KeepsOnlyTheSegmentsThatAPeerNeeds) {
  KeepAfterSeven();
  EXPECT_EQ(history().first(), LogIndex{7});
  EXPECT_EQ(history().kept_bytes(), 8 * kSegmentBytes);
  EXPECT_EQ(Names(".unfinished").size(), 8U);
  EXPECT_EQ(wal_->stats().segments, 1U);
  history().KeepAfter(LogIndex{21});
  Prepare();
  EXPECT_EQ(history().first(), LogIndex{19});
  EXPECT_EQ(Names(".unfinished").size(), 4U);
  history().KeepAfter(std::nullopt);
  Prepare();
  EXPECT_EQ(history().kept_bytes(), 0U);
  EXPECT_THAT(Names(".unfinished"), ::testing::IsEmpty());
}

TEST_F(SegmentHistoryTest, StartRemovesTheKeptSegments) {
  KeepAfterSeven();
  ReopenExpecting(model_);
  EXPECT_EQ(history().kept_bytes(), 0U);
  EXPECT_THAT(Names(".unfinished"), ::testing::IsEmpty());
}

// The disk's free space need not tell, as under a quota.
TEST_F(SegmentHistoryTest, WriteThatFindsTheDiskFullReleasesThem) {
  KeepAfterSeven();
  files_.set_capacity_bytes(files_.used_bytes());
  absl::Status status;
  for (uint64_t index = 32; status.ok(); ++index) {
    const Entry entry = MakeEntry({.term = {1}, .index = {index}}, std::string(1000, 'x'));
    status = wal_->Append(std::nullopt, {entry});
    if (status.ok()) continue;
    ASSERT_TRUE(absl::IsResourceExhausted(status)) << status;
    Prepare();
    EXPECT_THAT(wal_->Append(std::nullopt, {entry}), IsOk());
  }
  EXPECT_EQ(history().kept_bytes(), 0U);
}

}  // namespace
}  // namespace blixard::raft
