// An agent's client, while the replicas that it was configured with are replaced.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/grpc_server.h"

namespace blixard::rpc {
namespace {

class ScriptedMember {
 public:
  struct Script {
    bool is_down = false;
    std::vector<std::string> listed = {};
    std::vector<std::string> in_heartbeats = {};
  };

  ScriptedMember() {
    ServiceMethods nodes("blixard.v1.Nodes");
    nodes.Add("Heartbeat", *this, &ScriptedMember::Heartbeat);
    ServiceMethods membership("blixard.v1.Membership");
    membership.Add("ListMembers", *this, &ScriptedMember::ListMembers);
    server_ = GrpcServer::Start({.listen = address(), .port = TcpSocket::Port::kShared},
                                {nodes, membership})
                  .value();
  }

  void Play(Script script) {
    const std::lock_guard lock(mutex_);
    script_ = std::move(script);
  }
  const std::string& address() const { return port_.address(); }
  int listings() const { return listings_; }

  bool AwaitListing() const {
    const absl::Time deadline = absl::Now() + absl::Seconds(20);
    while (listings_ == 0 && absl::Now() < deadline) absl::SleepFor(absl::Milliseconds(1));
    return listings_ > 0;
  }

 private:
  void Heartbeat(ServerCall& call, const v1::HeartbeatRequest& /*request*/,
                 v1::HeartbeatResponse& response) {
    const std::lock_guard lock(mutex_);
    if (script_.is_down) return call.Finish({grpc::StatusCode::UNAVAILABLE, "down"});
    for (const std::string& member : script_.in_heartbeats) response.add_member_addresses(member);
    call.Finish(grpc::Status::OK);
  }
  void ListMembers(ServerCall& call, const v1::ListMembersRequest& /*request*/,
                   v1::ListMembersResponse& response) {
    const std::lock_guard lock(mutex_);
    ++listings_;
    if (script_.listed.empty()) return call.Finish({grpc::StatusCode::UNAVAILABLE, "no leader"});
    for (const std::string& member : script_.listed) response.add_members()->set_address(member);
    call.Finish(grpc::Status::OK);
  }

  const ReservedPort port_ = ReservedPort::Take().value();
  std::mutex mutex_;
  Script script_;
  std::atomic<int> listings_{0};
  std::unique_ptr<GrpcServer> server_;
};

class MemberLearningTest : public ::testing::Test {
 protected:
  absl::Status Heartbeat() {
    return OperationsClient(*client_).Ask(v1::HeartbeatRequest()).status();
  }

  ScriptedMember first_;
  ScriptedMember second_;
  ScriptedMember third_;
  const std::unique_ptr<PlacementClient> client_ =
      PlacementClient::Create({.endpoints = {first_.address()},
                               .retry_pause = absl::Milliseconds(1),
                               .routing = Routing::kAnyReplica})
          .value();
};

TEST_F(MemberLearningTest, AgentThatNeverMovedKnowsTheCurrentMembers) {
  ASSERT_TRUE(Heartbeat().ok());
  ASSERT_TRUE(first_.AwaitListing());
  first_.Play({.in_heartbeats = {first_.address(), second_.address()}});
  ASSERT_TRUE(Heartbeat().ok());
  first_.Play({.is_down = true});
  EXPECT_TRUE(Heartbeat().ok());
  EXPECT_EQ(first_.listings(), 1);
}

TEST_F(MemberLearningTest, AgentListsTheMembersOnceAfterEachMove) {
  first_.Play({.listed = {first_.address(), second_.address()}});
  second_.Play({.listed = {second_.address(), third_.address()}});
  ASSERT_TRUE(Heartbeat().ok());
  first_.Play({.is_down = true, .listed = {first_.address(), second_.address()}});
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Heartbeat().ok());
  second_.Play({.is_down = true, .listed = {second_.address(), third_.address()}});
  EXPECT_TRUE(Heartbeat().ok());
  EXPECT_EQ(second_.listings(), 1);
}

}  // namespace
}  // namespace blixard::rpc
