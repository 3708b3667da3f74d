#include <glog/logging.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/monitoring/watchdog.h"
#include "rpc/operations/node_command.h"
#include "tests/rpc/conformance/raw_client.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

// While it exists, it blocks the first thread that logs `text`, and no other.
class LogTrap : public google::LogSink {
 public:
  explicit LogTrap(absl::string_view text) : text_(text) { google::AddLogSink(this); }
  ~LogTrap() override {
    release_.set_value();
    google::RemoveLogSink(this);
  }

  using google::LogSink::send;
  void send(google::LogSeverity, const char*, const char*, int, const google::LogMessageTime&,
            const char* message, size_t size) override {
    if (!has_caught() && absl::StrContains({message, size}, text_))
      caught_ = std::this_thread::get_id();
  }
  void WaitTillSent() override {
    if (caught_.load() == std::this_thread::get_id()) released_.wait();
  }
  bool has_caught() const { return caught_.load() != std::thread::id(); }

 private:
  const absl::string_view text_;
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
    LogTrap trap("is silent; running");
    StartAgent("a");
    StartAgent("b");
    agents_.erase("a");
    EXPECT_TRUE(Eventually([&] { return trap.has_caught() && !all_live(); }));
    EXPECT_TRUE(Reaches("a", v1::NodeStatus::FENCED));
  }
  EXPECT_TRUE(Eventually(all_live));
}

TEST_F(ControllerStallTest, HealthChecksFailWhileTheirPollerHangs) {
  options_.stall_timeout_s = 3;
  Start();
  const std::string line = absl::StrCat("replica ", follower() + 1, ": this replica is the leader");
  LogTrap trap(line);
  TransferLeadership(follower());
  EXPECT_TRUE(Eventually([this] {
    RawClient client(ports_[leader_].address());
    client.SendPreface();
    return client.Call("", Framed(""), {{":path", "/grpc.health.v1.Health/Check"}}).body ==
           Framed("\x08\x02");
  }));
}

TEST(NodeCommandStallTest, CommandIsAStallOnlyAfterItsOwnTimeout) {
  Watchdog watchdog(std::chrono::seconds(10));
  NodeCommand command;
  command.timeout = absl::Seconds(60);
  command.callback = [&](auto&&...) {
    watchdog.Advance(std::chrono::seconds(70));
    EXPECT_EQ(watchdog.FindStall(), "");
    watchdog.Advance(std::chrono::seconds(1));
    EXPECT_NE(watchdog.FindStall(), "");
    return absl::OkStatus();
  };
  watchdog.Watch("the fencer",
                 [&] { EXPECT_TRUE(command.Run("a", 1, [] { return false; }).ok()); })();
}

}  // namespace
}  // namespace blixard::rpc
