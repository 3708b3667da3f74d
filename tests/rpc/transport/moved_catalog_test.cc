// A MultiRaft process whose data directory, or only its catalog, has been moved or copied.
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

#include "tests/rpc/transport/group_fixture.h"

namespace blixard::rpc {
namespace {

// The catalog and the groups 1 and 2 begin in old/.
class MovedCatalogTest : public GroupLifecycleTest {
 protected:
  MovedCatalogTest() {
    StartAll(1);
    EXPECT_EQ(Open("old/catalog"), Code::kOk);
    for (const uint64_t group : {1, 2}) AddIn("old/" + std::to_string(group), group);
    Write();
    hosts_.clear();
  }

  std::string In(const std::string& name) const { return directory_.path() + "/" + name; }

  Code Open(const std::string& catalog) {
    hosts_.clear();
    options_.catalog_directory = In(catalog);
    auto started = MultiRaft::Start(options_);
    if (!started.ok()) return started.status().code();
    hosts_[1] = *std::move(started);
    return Code::kOk;
  }

  void AddIn(const std::string& name, uint64_t group) {
    config_.cluster = raft::ClusterId{group};
    config_.id = raft::ReplicaId{1};
    EXPECT_TRUE(hosts_[1]
                    ->AddGroup(config_, {.directory = In(name), .reserve_bytes = 0},
                               {.state_machine = shards_[1].emplace_back().state}, nullptr)
                    .ok());
  }

  void Copy(const std::string& from, const std::string& to) const {
    std::filesystem::create_directories(In(to));
    std::filesystem::copy(In(from), In(to), std::filesystem::copy_options::recursive);
  }

  std::string DirectoryOf(uint64_t group) {
    return hosts_[1]->ListGroups().at(group - 1).directory;
  }
  bool HasLog(const std::string& name) const { return std::filesystem::exists(In(name) + "/wal"); }
};

TEST_F(MovedCatalogTest, CopyKeepsItsWritesWithoutTheOriginal) {
  Copy("old", "deeper/new");
  ASSERT_EQ(Open("deeper/./new/catalog/"), Code::kOk);
  ASSERT_EQ(Reopen(1), Code::kOk);
  Write();
  const auto written = shards_[1].back().state.journal();
  hosts_.clear();
  std::filesystem::remove_all(In("old"));
  std::filesystem::rename(In("deeper/new"), In("newest"));
  ASSERT_EQ(Open("newest/catalog"), Code::kOk);
  ASSERT_EQ(Reopen(1), Code::kOk);
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  EXPECT_EQ(shards_[1].back().state.journal(), written);
}

TEST_F(MovedCatalogTest, CopyDeletesNothingInTheOriginal) {
  Copy("old", "new");
  std::filesystem::rename(In("new/catalog/2.active"), In("new/catalog/2.destroying"));
  std::filesystem::remove_all(In("new/2/wal"));
  ASSERT_EQ(Open("new/catalog"), Code::kOk);
  ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  EXPECT_TRUE(HasLog("old/1") && HasLog("old/2"));
  EXPECT_FALSE(std::filesystem::exists(In("new/1")) || std::filesystem::exists(In("new/2")));
}

TEST_F(MovedCatalogTest, TombstoneOfACopyDoesNotNameTheOriginal) {
  ASSERT_EQ(Open("old/catalog"), Code::kOk);
  ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  Copy("old", "new");
  config_.voters.clear();
  AddIn("old/1", 1);
  ASSERT_EQ(Open("new/catalog"), Code::kOk);
  ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  EXPECT_TRUE(HasLog("old/1"));
}

TEST_F(MovedCatalogTest, GroupStaysUnlessItsOwnLogHasMoved) {
  Copy("old/catalog", "new/catalog");
  Copy("old/1", "new/2");
  ASSERT_EQ(Open("new/catalog"), Code::kOk);
  EXPECT_EQ(DirectoryOf(1), In("old/1"));
  EXPECT_EQ(DirectoryOf(2), In("old/2"));
  EXPECT_EQ(Reopen(1), Code::kOk);
}

TEST_F(MovedCatalogTest, CatalogOfAnOlderReleaseKeepsItsPaths) {
  std::filesystem::remove(In("old/catalog/PLACE"));
  Copy("old", "new");
  for (int start = 0; start < 2; ++start) {
    ASSERT_EQ(Open("new/catalog"), Code::kOk);
    EXPECT_EQ(DirectoryOf(1), In("old/1"));
  }
}

TEST_F(MovedCatalogTest, InterruptedMoveDeletesNothingAndIsCompletedLater) {
  Copy("old", "new");
  std::filesystem::rename(In("new/catalog/1.active"), In("new/catalog/1.destroying"));
  std::filesystem::create_directory(In("new/catalog/2.active.tmp"));  // fails the second record
  ASSERT_NE(Open("new/catalog"), Code::kOk);
  EXPECT_TRUE(HasLog("new/1"));
  std::filesystem::remove(In("new/catalog/2.active.tmp"));
  ASSERT_EQ(Open("new/catalog"), Code::kOk);
  EXPECT_EQ(DirectoryOf(2), In("new/2"));
  EXPECT_FALSE(HasLog("new/1"));
  EXPECT_TRUE(HasLog("old/1"));
}

TEST_F(MovedCatalogTest, InterruptedMoveIsCompletedInAnyOtherPlace) {
  Copy("old", "new");
  std::filesystem::create_directory(In("new/catalog/2.active.tmp"));  // fails the second record
  ASSERT_NE(Open("new/catalog"), Code::kOk);
  std::filesystem::remove(In("new/catalog/2.active.tmp"));
  std::filesystem::remove_all(In("old"));
  for (const std::string root : {"sibling", "much/deeper", "old"}) {
    Copy("new", root);
    ASSERT_EQ(Open(root + "/catalog"), Code::kOk);
    EXPECT_EQ(DirectoryOf(1), In(root + "/1"));
    EXPECT_EQ(DirectoryOf(2), In(root + "/2"));
  }
}

TEST_F(MovedCatalogTest, SymbolicLinksStayInThePaths) {
  std::filesystem::rename(In("old"), In("disk"));
  for (const char* link : {"old", "link"}) {
    std::filesystem::create_directory_symlink(In("disk"), In(link));
    ASSERT_EQ(Open(std::string(link) + "/catalog"), Code::kOk);
    EXPECT_EQ(DirectoryOf(1), In(link) + "/1");
  }
}

TEST_F(MovedCatalogTest, OnlyAMoveNeedsDiskSpace) {
  Copy("old", "new");
  for (const char* root : {"old", "new"})
    std::filesystem::create_symlink("/dev/full", In(root) + "/catalog/PLACE.tmp");
  EXPECT_EQ(Open("new/catalog"), Code::kResourceExhausted);
  EXPECT_EQ(Open("old/catalog"), Code::kOk);
  std::filesystem::remove(In("old/catalog/PLACE"));
  EXPECT_EQ(Open("old/catalog"), Code::kOk);
}

TEST_F(MovedCatalogTest, CorruptPlaceIsRefused) {
  std::ofstream(In("old/catalog/PLACE"), std::ios::app) << "x";
  EXPECT_EQ(Open("old/catalog"), Code::kDataLoss);
}

}  // namespace
}  // namespace blixard::rpc
