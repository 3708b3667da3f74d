// Agents that are connected to a replica other than the leader.

#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/membership_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/status/error_status.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

class HeartbeatRelayTest : public OperationsCluster {
 protected:
  std::string Join(const std::string& node) {
    AddOwnedNode(node);
    const std::string named = "node: '" + node + "'";
    return absl::StrCat(named,
                        " incarnation: ", operator_->Do<v1::JoinNodeRequest>(named).incarnation());
  }

  // One attempt at `replica`, with the role of the request's node.
  template <class Request>
  std::future<absl::StatusOr<OperationsClient::ResponseTo<Request>>> Send(size_t replica,
                                                                          const std::string& text) {
    const auto request = FromText<Request>(text);
    const auto channel =
        Channel(replica, WithCertificate("agent-" + request.node(), "node:" + request.node()));
    return std::async(std::launch::async,
                      [=]() -> absl::StatusOr<OperationsClient::ResponseTo<Request>> {
                        using google::protobuf::Message;
                        OperationsClient::ResponseTo<Request> response;
                        grpc::ClientContext context;
                        const auto done = std::make_shared<std::promise<grpc::Status>>();
                        auto result = done->get_future();
                        const std::string path = internal::OperationsMethod<Request>::kPath;
                        grpc::TemplatedGenericStub<Message, Message>(channel).UnaryCall(
                            &context, path, {}, &request, &response,
                            [done](const grpc::Status& status) { done->set_value(status); });
                        if (const grpc::Status status = result.get(); !status.ok())
                          return FromGrpcStatus(status);
                        return response;
                      });
  }
};

TEST_F(HeartbeatRelayTest, LeaderCountsEachHeartbeatOrSaysWhyNot) {
  StartEmpty();
  const std::string a = Join("a");
  Join("b");
  auto superseded = Send<v1::HeartbeatRequest>(follower(), "node: 'b' incarnation: 99");
  EXPECT_EQ(Send<v1::HeartbeatRequest>(follower(), a).get().value().lease_seconds(), 40U);
  EXPECT_EQ(superseded.get().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(operator_->Do<v1::GetHeartbeatRequest>("node: 'a'").has_age_ms());
  EXPECT_FALSE(operator_->Do<v1::GetHeartbeatRequest>("node: 'b'").has_age_ms());
}

TEST_F(HeartbeatRelayTest, LongPollSeesEveryEarlierWriteAndOutlastsALeaderChange) {
  StartEmpty();
  const std::string a = Join("a");
  const size_t host = follower();
  const auto poll = [&](uint64_t version) {
    return Send<v1::ListAssignmentsRequest>(
        host, absl::StrCat(a, " wait_seconds: 60 known_version: ", version));
  };
  const auto create = [&](const std::string& name) {
    operator_->Do<v1::CreateVmRequest>("name: '" + name +
                                       "' resources { vcpu_milli: 1 memory_mib: 1 }");
  };
  create("first");
  const v1::ListAssignmentsResponse listed = poll(0).get().value();
  EXPECT_EQ(listed.assignments_size(), 1);
  auto next = poll(listed.version());
  TransferLeadership((host + 1) % 3);
  create("second");
  EXPECT_EQ(next.get().value().assignments_size(), 2);
}

TEST_F(HeartbeatRelayTest, ReplicaThatIsCutOffSendsItsAgentsAway) {
  StartEmpty();
  const std::string a = Join("a");
  const size_t alone = follower();
  servers_[(alone + 1) % 3].reset();
  servers_[leader_].reset();
  auto poll = Send<v1::ListAssignmentsRequest>(alone, a + " wait_seconds: 60");
  for (const absl::Status& status :
       {Send<v1::HeartbeatRequest>(alone, a).get().status(), poll.get().status()}) {
    EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr("another replica"));
  }
}

TEST_F(HeartbeatRelayTest, LeaderWithoutAQuorumAcknowledgesNoHeartbeat) {
  StartEmpty();
  const std::string a = Join("a");
  {
    // At the same time, so that the heartbeat arrives before the leader steps down.
    const auto other =
        std::async(std::launch::async, [this] { servers_[(leader_ + 2) % 3].reset(); });
    servers_[follower()].reset();
  }
  EXPECT_EQ(Send<v1::HeartbeatRequest>(leader_, a).get().status().code(),
            absl::StatusCode::kUnavailable);
}

TEST_F(HeartbeatRelayTest, LeaderNeedsARecentQuorumAfterTheLeaseIsLowered) {
  StartEmpty();
  operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 3600 }");
  const std::string a = Join("a");
  ASSERT_TRUE(Send<v1::HeartbeatRequest>(leader_, a).get().ok());
  operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 1 }");
  absl::SleepFor(absl::Seconds(1) / 8);
  auto other = std::async(std::launch::async, [this] { servers_[(leader_ + 2) % 3].reset(); });
  servers_[follower()].reset();
  other.get();
  EXPECT_FALSE(Send<v1::HeartbeatRequest>(leader_, a).get().ok());
}

TEST_F(HeartbeatRelayTest, NoNodeIsFencedWhileAFollowerRejectsConnections) {
  options_.fence_command = "/bin/true";
  options_.max_connections = 16;
  StartEmpty();
  {
    const SocketAddress address =
        FindAddresses(ports_[follower()].address(), AI_NUMERICHOST)->front();
    std::deque<TcpSocket> held;
    const RepeatingThread flood(std::chrono::milliseconds(10), [&] {
      held.push_back(TcpSocket::Connect(address).value());
      if (held.size() > 2 * options_.max_connections) held.pop_front();
    });
    operator_->Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 3 }");
    Join("a");
    absl::SleepFor(absl::Seconds(7));  // more than two leases
    EXPECT_TRUE(Reaches("a", v1::NodeStatus::UNHEARD));
  }
  EXPECT_TRUE(Reaches("a", v1::NodeStatus::FENCED));
}

TEST_F(HeartbeatRelayTest, EveryReplicaNamesTheMembersInItsResponse) {
  StartEmpty();
  const std::string heartbeat = Join("a");
  for (size_t replica = 0; replica < 3; ++replica) {
    v1::HeartbeatResponse response;
    ASSERT_TRUE(Eventually([&] {
      response = Send<v1::HeartbeatRequest>(replica, heartbeat).get().value_or(response);
      return !response.member_addresses().empty();
    }));
    EXPECT_THAT(response.member_addresses(),
                ::testing::UnorderedElementsAre(ports_[0].address(), ports_[1].address(),
                                                ports_[2].address()));
  }
}

TEST(FrozenFollowerTest, ItsAgentMovesAndItsNodeIsNotFenced) {
  const VolatileDirectory directory;
  const auto cluster =
      DevCluster::Start({.data_directory = directory.path(), .program = "rpc/daemon/blixardd"},
                        nullptr)
          .value();
  std::vector<std::string> addresses;
  for (const DevCluster::Member& member : cluster->members()) {
    addresses.push_back(member.address);
    cluster->Signal(member.id, SIGKILL);
    cluster->Wait(member.id, absl::InfiniteDuration());
    ASSERT_TRUE(cluster->Restart(member.id, {"--fence-command=/bin/true"}).ok());
  }
  TextClient admin({.endpoints = addresses});
  admin.Do<v1::UpdateSettingsRequest>("settings { lease_seconds: 3 }");
  // The transfer is rejected until replica 1 has started and responds to the leader.
  ASSERT_TRUE(
      Eventually([&] { return MembershipClient(addresses, absl::Seconds(30)).Transfer(1).ok(); }));
  FakeGuests guests;
  // The address is no member's, so the agent stays there as behind a proxy.
  const std::string second = "localhost" + addresses[1].substr(addresses[1].rfind(':'));
  const FakeAgent agent({.endpoints = {second}, .routing = Routing::kAnyReplica}, "a", guests);
  const auto has_heartbeat_within = [&](uint64_t age_ms) {
    const auto heard = admin.Do<v1::GetHeartbeatRequest>("node: 'a'");
    return heard.has_age_ms() && heard.age_ms() < age_ms;
  };
  ASSERT_TRUE(Eventually([&] { return has_heartbeat_within(1000); }));

  cluster->Signal(2, SIGSTOP);
  absl::SleepFor(absl::Seconds(7));  // more than two leases
  EXPECT_TRUE(Eventually([&] { return has_heartbeat_within(1000); }));
  EXPECT_NE(admin.Do<v1::GetNodeRequest>("name: 'a'").node().status().state(),
            v1::NodeStatus::FENCED);
  cluster->Signal(2, SIGCONT);
}

}  // namespace
}  // namespace blixard::rpc
