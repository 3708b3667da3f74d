#include "agent/storage_probe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "agent/libvirt/domain_template.h"
#include "agent/reconcile/report.h"
#include "agent/reconcile/templates.h"
#include "tests/agent/guest_driver.h"

namespace blixard::agent {
namespace {

const std::string kRepair = "; repair it, since the guests that use it are stalled";

// Every measurement blocks until the test answers it.
class ScriptedStorage {
 public:
  std::optional<double> Measure(const std::string& directory) {
    std::unique_lock lock(mutex_);
    ++calls_[directory];
    answered_.wait(lock, [&] { return is_open_ || answers_.contains(directory); });
    return is_open_ ? std::nullopt : answers_.extract(directory).mapped();
  }
  void Answer(const std::string& directory, std::optional<double> free_percent) {
    const std::lock_guard lock(mutex_);
    answers_[directory] = free_percent;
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
  std::map<std::string, std::optional<double>> answers_;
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

  StorageStatus PollAfter(Clock::duration duration) { return probe_.Poll(now_ += duration); }

  // The start of the next measurement shows that the probe has collected this one.
  StorageStatus Answer(const std::string& directory, std::optional<double> free_percent) {
    const int calls = storage_->calls(directory);
    storage_->Answer(directory, free_percent);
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

TEST_F(StorageProbeTest, DirectoryIsAProblemFromAMinuteOfSilenceUntilItAnswers) {
  EXPECT_EQ(PollAfter(std::chrono::seconds(59)).problem, "");
  EXPECT_EQ(PollAfter(std::chrono::seconds(1)).problem,
            "the storage of /a, /b does not respond" + kRepair);
  EXPECT_EQ(Answer("/a", 50).problem, "the storage of /b does not respond" + kRepair);
  EXPECT_EQ(Answer("/b", 50), StorageStatus());
}

TEST_F(StorageProbeTest, ErrorIsAnAnswer) {
  probe_.Watch({"/a"});
  ASSERT_NE(PollAfter(std::chrono::minutes(3)).problem, "");
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Answer("/a", std::nullopt), StorageStatus());
}

TEST_F(StorageProbeTest, HungDirectoryGetsNoSecondMeasurementEvenIfItIsWatchedAgain) {
  probe_.Watch({"/b"});
  EXPECT_EQ(PollAfter(std::chrono::hours(1)).problem,
            "the storage of /b does not respond" + kRepair);
  probe_.Watch({"/a", "/b"});
  EXPECT_EQ(Answer("/b", 50).problem, "the storage of /a does not respond" + kRepair);
  Answer("/b", 50);
  EXPECT_EQ(storage_->calls("/a"), 1);
}

TEST_F(StorageProbeTest, SpaceIsLowFromBelowFiveUntilAboveTenPercent) {
  probe_.Watch({"/a"});
  EXPECT_EQ(Answer("/a", 5), StorageStatus());
  const StorageStatus low = Answer("/a", 4.9);
  EXPECT_THAT(low.low_space, testing::StartsWith("the storage of /a is almost full"));
  EXPECT_EQ(low.problem, "");
  for (const double free_percent : {0, 7, 10}) EXPECT_EQ(Answer("/a", free_percent), low);
  EXPECT_EQ(Answer("/a", 10.1), StorageStatus());
  EXPECT_EQ(Answer("/a", 7), StorageStatus());
}

TEST_F(StorageProbeTest, LowSpaceEndsWithItsDirectory) {
  ASSERT_NE(Answer("/a", 1).low_space, "");
  EXPECT_EQ(Answer("/a", std::nullopt).low_space, "");
  ASSERT_NE(Answer("/a", 1).low_space, "");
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

TEST(MeasureFreePercentTest, NeedsAFileSystemWithASize) {
  EXPECT_THAT(MeasureFreePercent(testing::TempDir()),
              testing::Optional(testing::AllOf(testing::Gt(0), testing::Le(100))));
  EXPECT_EQ(MeasureFreePercent(testing::TempDir() + "/missing"), std::nullopt);
  EXPECT_EQ(MeasureFreePercent("/proc"), std::nullopt);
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
