// How the store of examples/rocksdb_kv switches between its directories.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/examples/sqlite_kv/store_fixture.h"
#include "tests/raft/storage/status_matchers.h"

namespace blixard::sqlite_kv {
namespace {

namespace fs = std::filesystem;
using raft::IsOk;
using raft::StatusIs;
using ::testing::_;
using ::testing::UnorderedElementsAre;

class InstanceTest : public StoreFixture {
 protected:
  InstanceTest() {
    Open("map");
    Apply("put key value");
  }

  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const auto& entry : fs::directory_iterator(PathOf("map"))) {
      names.push_back(entry.path().filename());
    }
    return names;
  }
};

TEST_F(InstanceTest, ReplacedDirectoryIsDeletedAfterItsLastView) {
  auto view = store_->FreezeDatabase();
  ASSERT_THAT(Install(BytesOf(*view)), IsOk());
  EXPECT_THAT(Names(), UnorderedElementsAre("0", "1", "current"));
  view = nullptr;
  EXPECT_THAT(Names(), UnorderedElementsAre("1", "current"));
  EXPECT_THAT(Install("cut"), StatusIs(absl::StatusCode::kDataLoss, _));
  EXPECT_THAT(Names(), UnorderedElementsAre("1", "current"));
}

TEST_F(InstanceTest, OpenDeletesWhatAnInterruptedRestoreHasLeft) {
  store_ = nullptr;
  fs::copy(PathOf("map/0"), PathOf("map/1"));
  fs::create_symlink("1", PathOf("map/next"));
  Open("map");
  EXPECT_THAT(Names(), UnorderedElementsAre("0", "current"));
  EXPECT_EQ(Get("key"), "value");
}

// Some tools leave out symbolic links when they copy a directory.
TEST_F(InstanceTest, OpenDeletesNothingWithoutTheLink) {
  store_ = nullptr;
  fs::remove(PathOf("map/current"));
  EXPECT_THAT(Store::Open(PathOf("map")).status(), StatusIs(absl::StatusCode::kDataLoss, _));
  EXPECT_THAT(Names(), UnorderedElementsAre("0"));
}

}  // namespace
}  // namespace blixard::sqlite_kv
