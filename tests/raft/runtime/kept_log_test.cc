#include "raft/runtime/snapshots/kept_log.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kGibibyte = uint64_t{1} << 30;

// Only sizes, since the default limit is too large for real files. A file has 1 GiB, and so has the
// reserve.
class SizedLog final : public LogStorage, LogHistory {
 public:
  SizedLog(uint64_t files, uint64_t& free_gib) : files(files), free_gib_(free_gib) {}

  absl::Status Append(const std::optional<HardState>&, absl::Span<const Entry>) override {
    return Unused();
  }
  absl::Status Sync() override { return Unused(); }
  absl::Status CompactThrough(EntryId) override { return Unused(); }
  absl::Status InstallSnapshot(EntryId, const HardState&) override { return Unused(); }
  absl::Status SaveFoundingMark(GroupIdentity /*mark*/) override { return Unused(); }
  bool PrepareStep() override { return false; }
  bool WantsPrepare() const override { return false; }
  LogStorageStats stats() const override { return {}; }
  LogSpace space() const override {
    return {.directory = "/", .free_bytes = free_gib_ * kGibibyte, .wanted_bytes = kGibibyte};
  }
  LogHistory* history() override { return this; }

  uint64_t files;

 private:
  static absl::Status Unused() { return absl::UnimplementedError("only sizes"); }

  LogIndex first() const override { return {}; }
  absl::StatusOr<Term> Read(LogIndex, LogIndex, std::vector<Entry>&) const override {
    return Unused();
  }
  void KeepAfter(std::optional<LogIndex>) override {}
  uint64_t kept_bytes() const override { return files * kGibibyte; }
  bool ReleaseOldest() override {
    if (files == 0) return false;
    --files;
    ++free_gib_;
    return true;
  }

  uint64_t& free_gib_;
};

class KeptLogTest : public ::testing::Test {
 protected:
  static void Trim(KeptLog& log) {
    while (log.TrimStep()) {
    }
  }

  uint64_t free_gib_ = 1000;
  SizedLog large_{20, free_gib_};
  SizedLog small_{3, free_gib_};
};

TEST_F(KeptLogTest, DefaultLimitIsFourGibibytesOrTheLargestCopy) {
  KeptLog log(large_, std::nullopt);
  log.OnCopy(10 * kGibibyte);
  log.OnCopy(7 * kGibibyte);
  Trim(log);
  EXPECT_EQ(large_.files, 10U);
  KeptLog restarted(large_, std::nullopt);
  restarted.OnCopy(kGibibyte);
  Trim(restarted);
  EXPECT_EQ(large_.files, 4U);
}

TEST_F(KeptLogTest, GivenLimitIgnoresCopies) {
  KeptLog log(large_, 6 * kGibibyte);
  log.OnCopy(10 * kGibibyte);
  Trim(log);
  EXPECT_EQ(large_.files, 6U);
}

TEST_F(KeptLogTest, LimitOfZeroHidesTheHistory) {
  KeptLog::Budget none(0);
  EXPECT_EQ(KeptLog(large_, 0).history(), nullptr);
  EXPECT_EQ(KeptLog(large_, kGibibyte, &none).history(), nullptr);
  EXPECT_NE(KeptLog(large_, 1).history(), nullptr);
}

TEST_F(KeptLogTest, GroupsShareOneLimitAndTheLargestYields) {
  KeptLog::Budget budget(21 * kGibibyte);
  KeptLog large(large_, std::nullopt, &budget);
  KeptLog small(small_, std::nullopt, &budget);
  Trim(large);
  EXPECT_EQ(large_.files, 20U) << "a group's own default does not apply";
  Trim(small);
  EXPECT_EQ(large_.files, 18U);
  EXPECT_EQ(small_.files, 3U);
  large.Close();
  EXPECT_EQ(large_.files, 0U);
  small_.files = 21;
  Trim(small);
  EXPECT_EQ(small_.files, 21U);
}

TEST_F(KeptLogTest, GroupsOwnLimitAppliesToo) {
  KeptLog::Budget budget(100 * kGibibyte);
  KeptLog log(large_, 5 * kGibibyte, &budget);
  Trim(log);
  EXPECT_EQ(large_.files, 5U);
}

TEST_F(KeptLogTest, GroupsTogetherTakeHalfOfTheSpareDisk) {
  KeptLog::Budget budget(100 * kGibibyte);
  KeptLog large(large_, std::nullopt, &budget);
  KeptLog small(small_, std::nullopt, &budget);
  free_gib_ = 1;  // 22 are spare, with the kept 23 and without twice the reserve
  Trim(large);
  Trim(small);
  EXPECT_EQ(large_.files + small_.files, 11U);
}

TEST_F(KeptLogTest, FullDiskOfOneGroupCostsAGroupOnAnotherNothing) {
  uint64_t none_free = 0;
  SizedLog elsewhere(2, none_free);
  KeptLog::Budget budget(100 * kGibibyte);
  KeptLog large(large_, std::nullopt, &budget);
  KeptLog full(elsewhere, std::nullopt, &budget);
  Trim(large);
  Trim(full);
  EXPECT_EQ(elsewhere.files, 0U);
  EXPECT_EQ(large_.files, 20U);
}

TEST_F(KeptLogTest, OneGroupsLogYieldsToAnotherGroupsCopy) {
  KeptLog::Budget budget(100 * kGibibyte);
  KeptLog large(large_, std::nullopt, &budget);
  small_.files = 0;
  KeptLog copier(small_, std::nullopt, &budget);
  free_gib_ = 22;
  Trim(large);
  copier.MakeRoom(41 * kGibibyte, /*reserves=*/4);
  EXPECT_EQ(large_.files, 20U) << "that copy would not fit anyway";
  copier.MakeRoom(30 * kGibibyte);
  EXPECT_EQ(large_.files, 5U);
  EXPECT_EQ(free_gib_, 37U);
}

}  // namespace
}  // namespace blixard::raft
