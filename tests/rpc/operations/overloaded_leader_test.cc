#include <gtest/gtest.h>
#include <netdb.h>

#include <chrono>
#include <deque>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/operations.pb.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

class OverloadedLeaderTest : public OperationsCluster {
 protected:
  // An overload lapses while the process is descheduled, and resumes with the next rejection.
  bool ReportsOverload() {
    return Eventually([this] {
      return operator_->Code<v1::GetHeartbeatRequest>("node: 'a'") == absl::StatusCode::kAborted;
    });
  }
};

TEST_F(OverloadedLeaderTest, FencesNoNodeUntilItStopsRejectingConnections) {
  options_.fence_command = "/bin/true";
  options_.max_connections = 16;
  StartEmpty();
  operator_->Do<v1::UpdateSettingsRequest>(
      "settings { lease_seconds: 3 mass_failure_percent: 100 }");
  StartAgent("a");
  StartAgent("b");
  ASSERT_TRUE(Reaches("a", v1::NodeStatus::READY));
  {
    const SocketAddress leader = FindAddresses(ports_[leader_].address(), AI_NUMERICHOST)->front();
    std::deque<TcpSocket> held;
    const RepeatingThread flood(std::chrono::milliseconds(10), [&] {
      held.push_back(TcpSocket::Connect(leader).value());
      if (held.size() > 2 * options_.max_connections) held.pop_front();
    });
    agents_.erase("a");
    absl::SleepFor(absl::Seconds(7));  // more than two leases
    EXPECT_TRUE(Reaches("a", v1::NodeStatus::UNHEARD));
    EXPECT_TRUE(ReportsOverload());
  }
  EXPECT_TRUE(Reaches("a", v1::NodeStatus::FENCED));
}

TEST_F(OverloadedLeaderTest, FencesNoNodeWhoseAgentIsOverItsClientLimit) {
  options_.fence_command = "/bin/true";
  StartEmpty();
  operator_->Do<v1::UpdateSettingsRequest>(
      "settings { lease_seconds: 3 mass_failure_percent: 100 }");
  agents_.try_emplace("a", As("node:a"), "a", guests_);  // it stays with the leader
  ASSERT_TRUE(Reaches("a", v1::NodeStatus::READY));
  for (const auto& server : servers_) server->Change(ClientLimit{.calls = 1});  // the long poll
  absl::SleepFor(absl::Seconds(7));  // more than two leases
  EXPECT_TRUE(Reaches("a", v1::NodeStatus::UNHEARD));
  EXPECT_TRUE(ReportsOverload());
}

}  // namespace
}  // namespace blixard::rpc
