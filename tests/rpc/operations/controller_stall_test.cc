#include <glog/logging.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <thread>

#include "absl/strings/match.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

// While it exists, it blocks the first thread that announces a fence, and no other.
class FencerTrap : public google::LogSink {
 public:
  FencerTrap() { google::AddLogSink(this); }
  ~FencerTrap() override {
    release_.set_value();
    google::RemoveLogSink(this);
  }

  using google::LogSink::send;
  void send(google::LogSeverity, const char*, const char*, int, const google::LogMessageTime&,
            const char* message, size_t size) override {
    if (!has_caught() && absl::StrContains({message, size}, "is silent; running"))
      caught_ = std::this_thread::get_id();
  }
  void WaitTillSent() override {
    if (caught_.load() == std::this_thread::get_id()) released_.wait();
  }
  bool has_caught() const { return caught_.load() != std::thread::id(); }

 private:
  std::atomic<std::thread::id> caught_;
  std::promise<void> release_;
  std::future<void> released_ = release_.get_future();
};

using ControllerStallTest = OperationsCluster;

TEST_F(ControllerStallTest, LeaderWithAHungControllerIsNotLiveAndItsSuccessorFences) {
  options_.fence_command = "/bin/true";
  options_.stall_timeout_s = 3;
  StartEmpty();
  operator_->Do<v1::UpdateSettingsRequest>(
      "settings { lease_seconds: 3 mass_failure_percent: 100 }");
  const auto all_live = [this] { return std::ranges::all_of(servers_, &ReplicaServer::IsLive); };
  {
    FencerTrap trap;
    StartAgent("a");
    StartAgent("b");
    agents_.erase("a");
    EXPECT_TRUE(Eventually([&] { return trap.has_caught() && !all_live(); }));
    EXPECT_TRUE(Reaches("a", v1::NodeStatus::FENCED));
  }
  EXPECT_TRUE(Eventually(all_live));
}

}  // namespace
}  // namespace blixard::rpc
