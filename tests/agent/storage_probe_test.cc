#include "agent/storage_probe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "agent/libvirt/domain_template.h"
#include "agent/reconcile/report.h"
#include "tests/agent/guest_driver.h"

namespace blixard::agent {
namespace {

using Findings = StorageProbe::Findings;
using Faults = std::map<std::string, std::string>;

const Faults::value_type kSilentA = {"/a", "the storage of /a does not respond"};
const Faults::value_type kSilentB = {"/b", "the storage of /b does not respond"};

// Every measurement blocks until the test answers it.
class ScriptedStorage {
 public:
  StorageMeasurement Measure(const std::string& directory) {
    std::unique_lock lock(mutex_);
    ++calls_[directory];
    answered_.wait(lock, [&] { return is_open_ || answers_.contains(directory); });
    return is_open_ ? StorageMeasurement() : answers_.extract(directory).mapped();
  }
  void Answer(const std::string& directory, StorageMeasurement result) {
    const std::lock_guard lock(mutex_);
    answers_[directory] = result;
    answered_.notify_all();
  }
  void AnswerAll() {
    const std::lock_guard lock(mutex_);
    is_open_ = true;
    answered_.notify_all();
  }
  int calls(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    return calls_[directory];
  }

 private:
  std::mutex mutex_;
  std::condition_variable answered_;
  std::map<std::string, int> calls_;
  std::map<std::string, StorageMeasurement> answers_;
  bool is_open_ = false;
};

class StorageProbeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    probe_.Watch({"/a", "/b"});
    probe_.Poll(now_);
    ASSERT_TRUE(Eventually([&] { return storage_->calls("/a") + storage_->calls("/b") == 2; }));
  }
  void TearDown() override {
    probe_.Watch({});
    storage_->AnswerAll();
  }

  Findings PollAfter(Clock::duration duration) { return probe_.Poll(now_ += duration); }

  // The start of the next measurement shows that the probe has collected this one.
  Findings Answer(const std::string& directory, StorageMeasurement result) {
    const int calls = storage_->calls(directory);
    storage_->Answer(directory, result);
    now_ += StorageProbe::kInterval;
    EXPECT_TRUE(Eventually([&] {
      probe_.Poll(now_);
      return storage_->calls(directory) > calls;
    }));
    return probe_.Poll(now_);
  }

  const std::shared_ptr<ScriptedStorage> storage_ = std::make_shared<ScriptedStorage>();
  StorageProbe probe_{
      [storage = storage_](const std::string& path) { return storage->Measure(path); }};
  Clock::time_point now_;
};

TEST_F(StorageProbeTest, DirectoryHasFailedFromAMinuteOfSilenceUntilItAnswers) {
  EXPECT_EQ(PollAfter(std::chrono::seconds(59)).faults, Faults());
  EXPECT_EQ(PollAfter(std::chrono::seconds(1)).faults, (Faults{kSilentA, kSilentB}));
  EXPECT_EQ(Answer("/a", {50}).faults, Faults{kSilentB});
  EXPECT_EQ(Answer("/b", {50}), Findings());
}

TEST_F(StorageProbeTest, AMinuteOfErrorsCountsAsAHangAndIsQuoted) {
  probe_.Watch({"/a"});
  for (const int error : {ENOTCONN, ESTALE, EIO}) {
    for (int i = 0; i < 5; ++i) EXPECT_EQ(Answer("/a", {.error = error}), Findings());
    const std::string fault = std::string("the storage of /a fails: ") + std::strerror(error);
    EXPECT_EQ(Answer("/a", {.error = error}).faults, (Faults{{"/a", fault}}));
    EXPECT_EQ(Answer("/a", {50}), Findings());
  }
}

TEST_F(StorageProbeTest, ErrorsOfTheSandboxAndOfFullStorageAreAnswers) {
  probe_.Watch({"/a"});
  for (const int error : {ENOENT, EACCES, EPERM, EROFS, ENOSPC, EDQUOT}) {
    ASSERT_EQ(PollAfter(std::chrono::minutes(3)).faults, Faults{kSilentA});
    EXPECT_EQ(Answer("/a", {.error = error}), Findings()) << error;
  }
  EXPECT_NE(Answer("/a", {.free_percent = 0, .error = ENOSPC}).low_space, "");
}

TEST_F(StorageProbeTest, HungDirectoryGetsNoSecondMeasurementEvenIfItIsWatchedAgain) {
  probe_.Watch({"/b"});
  EXPECT_EQ(PollAfter(std::chrono::hours(1)).faults, Faults{kSilentB});
  probe_.Watch({"/a", "/b"});
  EXPECT_EQ(Answer("/b", {50}).faults, Faults{kSilentA});
  Answer("/b", {50});
  EXPECT_EQ(storage_->calls("/a"), 1);
}

TEST_F(StorageProbeTest, SpaceIsLowFromBelowFiveUntilAboveTenPercent) {
  probe_.Watch({"/a"});
  EXPECT_EQ(Answer("/a", {5}), Findings());
  const Findings low = Answer("/a", {4.9});
  EXPECT_THAT(low.low_space, testing::StartsWith("the storage of /a is almost full"));
  EXPECT_EQ(low.faults, Faults());
  for (const double free_percent : {0, 7, 10}) EXPECT_EQ(Answer("/a", {free_percent}), low);
  EXPECT_EQ(Answer("/a", {10.1}), Findings());
  EXPECT_EQ(Answer("/a", {7}), Findings());
}

TEST_F(StorageProbeTest, LowSpaceEndsWithItsDirectory) {
  ASSERT_NE(Answer("/a", {1}).low_space, "");
  EXPECT_EQ(Answer("/a", {}).low_space, "");
  ASSERT_NE(Answer("/a", {1}).low_space, "");
  probe_.Watch({"/b"});
  EXPECT_EQ(probe_.Poll(now_).low_space, "");
}

TEST_F(StorageProbeTest, DestructorDoesNotWaitForAHungMeasurement) {
  {
    StorageProbe other(
        [storage = storage_](const std::string& path) { return storage->Measure(path); });
    other.Watch({"/c"});
    other.Poll(now_);
  }
  EXPECT_TRUE(Eventually([&] { return storage_->calls("/c") == 1; }));
}

TEST(MeasureStorageTest, WritesAFileAndLeavesNothingBehind) {
  const std::string root = testing::TempDir() + "/measured";
  std::filesystem::create_directories(root);
  const auto long_ago = std::filesystem::last_write_time(root) - std::chrono::hours(1);
  std::filesystem::last_write_time(root, long_ago);
  const StorageMeasurement result = MeasureStorage(root);
  EXPECT_THAT(result.free_percent,
              testing::Optional(testing::AllOf(testing::Gt(0), testing::Le(100))));
  EXPECT_EQ(result.error, 0);
  EXPECT_TRUE(std::filesystem::last_write_time(root) > long_ago);
  EXPECT_TRUE(std::filesystem::is_empty(root));
}

TEST(MeasureStorageTest, NeedsAFileSystemWithASize) {
  const StorageMeasurement missing = MeasureStorage(testing::TempDir() + "/missing");
  EXPECT_EQ(missing.free_percent, std::nullopt);
  EXPECT_EQ(missing.error, ENOENT);
  EXPECT_EQ(MeasureStorage("/proc").free_percent, std::nullopt);
}

TEST(ListVmDirectoriesTest, CutsTheVmsOwnPathsAndLeavesOutSharedOnes) {
  const std::string root = testing::TempDir() + "/vm_directories";
  std::filesystem::create_directories(root);
  std::ofstream(root + "/t.xml") << R"(<domain>
    <os><nvram>/firmware/${id}.fd</nvram></os>
    <devices>
      <disk><source file='/srv/vms/${id}.qcow2'/>
        <backingStore><source file='/images/base.qcow2'/></backingStore></disk>
      <disk><source file='/srv/vms/vm-${id}/data/disk'/></disk>
      <disk><source file='/by-mac/${mac}/${id}'/></disk>
      <disk><source dev='/dev/group/vm-${id}'/></disk>
      <disk><source file='relative/${id}'/></disk>
      <disk><source protocol='rbd' name='vms/${id}'/></disk>
      <disk device='cdrom'><source file='/isos/installer.iso'/></disk>
    </devices></domain>)";
  EXPECT_THAT(ListVmDirectories(root, "t"),
              testing::ElementsAre("/by-mac", "/dev/group", "/firmware", "/srv/vms"));
  EXPECT_THAT(ListVmDirectories(root, "missing"), testing::IsEmpty());
}

}  // namespace
}  // namespace blixard::agent
