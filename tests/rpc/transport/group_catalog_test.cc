// The catalog of a MultiRaft process: destroyed groups, and lost, replaced and returning disks.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/rpc/transport/group_fixture.h"
#include "tests/seed.h"

namespace blixard::rpc {
namespace {

class GroupCatalogTest : public GroupLifecycleTest {};

TEST_F(GroupCatalogTest, DestroyedGroupIsNeverFoundedAgain) {
  StartAll(1);
  EXPECT_EQ(Reopen(1), Code::kNotFound);
  Found({1});
  Restart(1);
  EXPECT_EQ(hosts_[1]->ListGroups().at(0).state, State::kClosed);
  std::filesystem::rename(Path(1), Path(9));
  ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  std::filesystem::rename(Path(9), Path(1));  // as if its disk had not been mounted
  for (int i = 0; i < 2; ++i) ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(Path(1)));
  Restart(1);
  EXPECT_EQ(hosts_[1]->ListGroups().at(0).state, State::kDestroyed);
  EXPECT_EQ(Add(1), Code::kFailedPrecondition);
  EXPECT_EQ(Reopen(1), Code::kFailedPrecondition);
  const std::vector<raft::ReplicaId> founders = std::exchange(config_.voters, {});
  EXPECT_EQ(Add(1), Code::kOk);
  Restart(1);
  config_.voters = founders;
  ASSERT_EQ(Add(1), Code::kOk);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty());
}

TEST_F(GroupCatalogTest, ReplicaThatHasJoinedNeverBecomesAFounder) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::remove_all(Path(1));
  for (const raft::ClusterId group : {kShard, raft::ClusterId{2}}) {  // a lost log, and a new one
    const std::vector<raft::ReplicaId> founders = std::exchange(config_.voters, {});
    ASSERT_EQ(Add(1, group), Code::kOk);
    Restart(1);
    config_.voters = founders;
    ASSERT_EQ(Add(1, group), Code::kOk);
    EXPECT_TRUE(At(1, group)->Status().node.configuration.IsEmpty()) << group;
  }
}

TEST_F(GroupCatalogTest, InterruptedJoinDoesNotPassForTheFoundersLog) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::create_directory(Path(1));
  std::ofstream(Path(1) + "/snapshots") << "fails the start once the new log exists";
  config_.voters.clear();
  ASSERT_NE(Add(1), Code::kOk);
  std::filesystem::remove(Path(1) + "/snapshots");
  Restart(1);
  ASSERT_EQ(Reopen(1), Code::kOk);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty());
}

TEST_F(GroupCatalogTest, FounderReopensWhenItsDiskReturnsAfterAJoin) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::rename(Path(9), Path(1));
  ASSERT_EQ(Reopen(1), Code::kOk);
  Write();
}

TEST_F(GroupCatalogTest, ReplacedDiskCannotOutvoteAnAcknowledgedWrite) {
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  Readmit(1);
  Await([&] { return raft::AwaitReadable(*At(3)).ok(); });
  Restart(3);
  Write();
  Await([&] { return raft::AwaitReadable(*At(2)).ok(); });
  const size_t written = shards_[2].back().state.journal().size();
  for (const uint64_t host : {1, 2}) Restart(host);
  std::filesystem::rename(Path(1), Path(8));
  std::filesystem::rename(Path(9), Path(1));
  EXPECT_EQ(Reopen(1), Code::kDataLoss);
  if (At(1) == nullptr) {
    std::filesystem::remove_all(Path(1));
    std::filesystem::rename(Path(8), Path(1));
    ASSERT_EQ(Reopen(1), Code::kOk);
  }
  ASSERT_EQ(Reopen(3), Code::kOk);
  Await([&] { return raft::AwaitReadable(*At(3)).ok(); });
  EXPECT_GE(shards_[3].back().state.journal().size(), written);
}

// Process 1 starts on any of its disks. An empty one is readmitted or left empty.
TEST_F(GroupCatalogTest, OfAllDisksWithDataOnlyTheLatestStarts) {
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  config_.voters.clear();
  std::mt19937 random(TestSeed());
  std::vector<uint64_t> filled = {10};  // oldest first; each is at Path(disk) while unmounted
  uint64_t disk = filled.back();
  for (int step = 0; step < 30; ++step) {
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", step ", step));
    Restart(1);
    std::filesystem::rename(Path(1), Path(disk));
    // The founder's log needs its voters, which a destruction forgets.
    if (filled.size() > 1 && random() % 4 == 0) {
      ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
    }
    disk = 10 + random() % 5;
    std::filesystem::create_directory(Path(disk));
    std::filesystem::rename(Path(disk), Path(1));
    const bool is_empty = !std::ranges::contains(filled, disk);
    ASSERT_EQ(Add(1), is_empty || disk == filled.back() ? Code::kOk : Code::kDataLoss);
    if (!is_empty || random() % 2 == 0) continue;
    Readmit(1);
    filled.push_back(disk);
  }
}

// The leader began the transfer for the voter's own disk, and has not removed the voter since.
TEST_F(GroupCatalogTest, DiskMayReturnAfterAnEmptyStartDuringASnapshotTransfer) {
  const auto has_file = [&](const std::string& suffix) {
    return std::ranges::any_of(
        std::filesystem::directory_iterator(Path(1) + "/snapshots"),
        [&](const auto& file) { return file.path().string().ends_with(suffix); });
  };
  config_.snapshot_entries = 20;
  config_.max_retained_bytes = 0;
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  Restart(1);
  for (int i = 0; i < 1000; ++i) {
    AtAnyHost([](raft::Replica& replica) {
      return raft::ProposeAndWait(replica, std::string(4000, 'x')).ok();
    });
  }
  const uint64_t full_rate = std::exchange(config_.snapshot_bytes_per_tick, 64 << 10);
  ASSERT_EQ(Reopen(1), Code::kOk);
  Await([&] { return has_file(".unfinished"); });
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));  // as if its disk had not been mounted
  config_.snapshot_bytes_per_tick = full_rate;
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  for (int i = 0; i < 500 && !has_file(".snapshot"); ++i) absl::SleepFor(config_.tick);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty());
  Restart(1);
  ASSERT_EQ(Reopen(1), Code::kOk);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty()) << "it may have forgotten a vote";
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::rename(Path(9), Path(1));
  EXPECT_EQ(Reopen(1), Code::kOk);
}

// The manual's steps for a refused disk that is the last copy.
TEST_F(GroupCatalogTest, OldDiskThatIsGivenANewerGenerationReplacesTheOther) {
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  Readmit(1);
  Restart(1);
  std::filesystem::rename(Path(1), Path(8));
  std::filesystem::rename(Path(9), Path(1));
  ASSERT_EQ(Reopen(1), Code::kDataLoss);
  std::ofstream(Path(1) + "/wal/GENERATION-2").close();
  ASSERT_EQ(Reopen(1), Code::kOk);
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::rename(Path(8), Path(1));
  EXPECT_EQ(Reopen(1), Code::kDataLoss);
}

TEST_F(GroupCatalogTest, InterruptedDestructionIsFinishedAndSparesOtherFiles) {
  StartAll(1);
  Found({1});
  hosts_[1]->Stop();
  std::ofstream(Path(1) + "/notes") << "the owner's";
  std::filesystem::rename(options_.catalog_directory + "/1.active",
                          options_.catalog_directory + "/1.destroying");
  Restart(1);
  EXPECT_FALSE(std::filesystem::exists(Path(1) + "/wal"));
  EXPECT_TRUE(std::filesystem::exists(Path(1) + "/notes"));
  hosts_.clear();
  std::ofstream(options_.catalog_directory + "/1.destroyed", std::ios::app) << "x";
  EXPECT_EQ(MultiRaft::Start(options_).status().code(), Code::kDataLoss);
}

TEST_F(GroupCatalogTest, CatalogDoesNotTrustAPathAlone) {
  StartAll(1);
  Found({1});
  ASSERT_EQ(Add(1, raft::ClusterId{2}), Code::kOk);
  Restart(1);
  std::filesystem::remove_all(Path(1));
  EXPECT_EQ(Reopen(1), Code::kDataLoss);
  std::filesystem::rename(Path(1, raft::ClusterId{2}), Path(1));
  EXPECT_EQ(hosts_[1]->DestroyGroup(kShard).code(), Code::kFailedPrecondition);
  EXPECT_TRUE(std::filesystem::exists(Path(1) + "/wal"));
}

// Process 1 founds a group alone. Whatever follows, its replica has either that membership and all
// writes, or no membership. The founder's disk can be reopened until the group is destroyed.
class GroupCatalogPropertyTest : public GroupLifecycleTest {
 protected:
  enum class Disk : uint8_t { kMounted, kUnmounted, kErased };

  void FoundAgain() {
    hosts_.clear();
    for (const std::string& path : {Path(1), Path(9), options_.catalog_directory})
      std::filesystem::remove_all(path);
    Restart(1);
    config_.voters = founders_;
    Found({1});
    written_ = 1;
    disk_ = Disk::kMounted;
    was_destroyed_ = false;
  }

  void Step() {
    hosts_[1]->RemoveGroup(kShard).IgnoreError();
    if (random_() % 4 == 0) Restart(1);
    config_.voters = {raft::ReplicaId{1}, raft::ReplicaId{2}};
    config_.voters.resize(random_() % 3);
    const auto choice = random_() % 16;
    if (choice < 1) return Destroy();
    if (choice < 5) return ChangeDisk();
    if (choice < 8) return FailOnceTheLogExists();
    const Code started = choice < 11 ? Reopen(1) : Add(1);
    if (started == Code::kOk) return CheckReplica();
    EXPECT_TRUE(disk_ != Disk::kMounted || was_destroyed_) << started;
  }

 private:
  void Destroy() {
    EXPECT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
    EXPECT_FALSE(std::filesystem::exists(Path(1)));
    was_destroyed_ = true;
    if (disk_ == Disk::kMounted) disk_ = Disk::kErased;
  }

  void ChangeDisk() {
    if (disk_ == Disk::kMounted) {
      std::filesystem::rename(Path(1), Path(9));
      disk_ = Disk::kUnmounted;
      return;
    }
    std::filesystem::remove_all(Path(1));
    if (disk_ == Disk::kErased || random_() % 3 == 0) return;
    std::filesystem::rename(Path(9), Path(1));
    disk_ = Disk::kMounted;
  }

  void FailOnceTheLogExists() {
    const std::string snapshots = Path(1) + "/snapshots";
    std::filesystem::create_directory(Path(1));
    std::filesystem::remove(snapshots);
    std::ofstream(snapshots) << "not a directory";
    EXPECT_NE(Add(1), Code::kOk);
    std::filesystem::remove(snapshots);
    if (std::filesystem::is_empty(Path(1))) std::filesystem::remove(Path(1));
  }

  void CheckReplica() {
    const raft::NodeStatus node = At(1)->Status().node;
    if (disk_ != Disk::kMounted) {
      EXPECT_TRUE(node.configuration.IsEmpty());
      return;
    }
    ASSERT_EQ(node.configuration.voters, founders_);
    Write();
    EXPECT_GE(shards_[1].back().state.journal().size(), ++written_);
  }

  const std::vector<raft::ReplicaId> founders_ = {raft::ReplicaId{1}};
  std::mt19937 random_{TestSeed()};
  Disk disk_ = Disk::kMounted;
  bool was_destroyed_ = false;
  size_t written_ = 0;
};

TEST_F(GroupCatalogPropertyTest, NoHistoryFoundsASecondGroupOrLosesTheFirst) {
  config_.tick = absl::Milliseconds(1);
  config_.election_ticks = 10;
  StartAll(1);
  for (int round = 0; round < 30 && !HasFailure(); ++round) {
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", round ", round));
    FoundAgain();
    for (int i = 0; i < 12 && !HasFailure(); ++i) Step();
  }
}

}  // namespace
}  // namespace blixard::rpc
