// A leader whose disk becomes slow hands over to one whose disk is not, and an idle replica notices
// a disk that fails or hangs.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(60);

std::string BuiltFile(const std::string& name) {
  return absl::StrCat(std::getenv("TEST_SRCDIR"), "/", std::getenv("TEST_WORKSPACE"), "/", name);
}

class SlowLeaderTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto cluster = DevCluster::Start(
        {.data_directory = directory_.path(), .program = BuiltFile("rpc/daemon/blixardd")},
        nullptr);
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
    for (const DevCluster::Member& member : cluster_->members()) {
      addresses_.push_back(member.address);
    }
    auto client = PlacementClient::Create({.endpoints = addresses_, .call_timeout = kPatience});
    ASSERT_TRUE(client.ok()) << client.status();
    client_ = *std::move(client);
  }

  // Replica 1 gets a disk that is slow while `slow_` stands.
  void ReplaceDisk(const std::vector<std::string>& flags) {
    while (LeaderOf(1) == 0) absl::SleepFor(absl::Milliseconds(10));
    cluster_->Signal(1, SIGTERM);
    ASSERT_EQ(cluster_->Wait(1, kPatience), 0);
    setenv("BLIXARD_SLOW_WRITES", slow_.c_str(), 1);
    setenv("LD_PRELOAD", BuiltFile("tests/rpc/daemon/slow_writes.so").c_str(), 1);
    const absl::Status started = cluster_->Restart(1, flags);
    unsetenv("LD_PRELOAD");
    ASSERT_TRUE(started.ok()) << started;
  }

  void TransferToFirst() {
    while (LeaderOf(1) != 1) {  // it may not answer the others yet
      (void)MembershipClient(addresses_, kPatience).Transfer(1);
      absl::SleepFor(absl::Milliseconds(10));
    }
  }

  // No node fits, which the log has as any other decision.
  void ChangeSomething() {
    v1::CreateVmRequest create;
    create.set_name("vm");
    create.mutable_resources()->set_vcpu_milli(1);
    create.mutable_resources()->set_memory_mib(1);
    const auto created = client_->CreateVm(create);
    ASSERT_TRUE(created.ok()) << created.status();
  }

  // Waits until replica 1 has written all that there is to write.
  void AwaitIdle() {
    ChangeSomething();
    const auto applied = [](const std::string& address) {
      return ReplicaClient(address, kPatience).GetStatus().value().applied_index();
    };
    while (applied(addresses_[0]) < std::max(applied(addresses_[1]), applied(addresses_[2])))
      absl::SleepFor(absl::Milliseconds(10));
    absl::SleepFor(absl::Seconds(2));  // or a late write to the log could reveal the fault instead
  }

  uint64_t LeaderOf(size_t id) const {  // 0: it knows none
    const auto status = ReplicaClient(addresses_[id - 1], kPatience).GetStatus();
    return status.ok() ? status->leader_id() : 0;
  }

  const VolatileDirectory directory_;
  const std::string slow_ = directory_.path() + "/slow";
  std::unique_ptr<DevCluster> cluster_;
  std::vector<std::string> addresses_;
  std::unique_ptr<PlacementClient> client_;
};

TEST_F(SlowLeaderTest, HandsOver) {
  ReplaceDisk({"--slow-disk-s", "6"});
  TransferToFirst();
  std::ofstream file(slow_);
  while (LeaderOf(1) == 1) ChangeSomething();
  ChangeSomething();
}

TEST_F(SlowLeaderTest, LeaderWithAHungDiskStepsDownKeepsRespondingAndRecovers) {
  ReplaceDisk({"--stall-timeout-s", "1"});
  TransferToFirst();
  const auto stall = [this] {
    return ReplicaClient(addresses_[0], kPatience).GetStatus().value().stall();
  };
  std::filesystem::create_directory(slow_);
  ChangeSomething();
  while (stall().empty()) absl::SleepFor(absl::Milliseconds(10));
  EXPECT_NE(LeaderOf(1), 1U);
  std::filesystem::remove(slow_);
  while (!stall().empty()) absl::SleepFor(absl::Milliseconds(10));
  TransferToFirst();
  ChangeSomething();
}

TEST_F(SlowLeaderTest, IdleReplicaStopsWhenItsDiskFails) {
  ReplaceDisk({});
  AwaitIdle();
  ASSERT_EQ(mkfifo(slow_.c_str(), 0600), 0);
  EXPECT_EQ(cluster_->Wait(1, kPatience), 1);
}

TEST_F(SlowLeaderTest, IdleReplicaIsStalledWhileItsDiskHangs) {
  ReplaceDisk({"--stall-timeout-s", "1"});
  AwaitIdle();
  const auto becomes_stalled = [this](bool wanted) {
    for (const absl::Time end = absl::Now() + kPatience; absl::Now() < end;) {
      if (ReplicaClient(addresses_[0], kPatience).GetStatus().value().stall().empty() != wanted)
        return true;
      absl::SleepFor(absl::Milliseconds(100));
    }
    return false;
  };
  std::filesystem::create_directory(slow_);
  EXPECT_TRUE(becomes_stalled(true));
  std::filesystem::remove(slow_);
  EXPECT_TRUE(becomes_stalled(false));
}

}  // namespace
}  // namespace blixard::rpc
