// A new group's first election needs all its initial voters.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/node_status.h"
#include "raft/runtime/blocking_calls.h"
#include "tests/rpc/transport/group_fixture.h"
#include "tests/rpc/transport/server_group.h"

namespace blixard::rpc {
namespace {

// Waits for enough campaigns that a majority would have elected a leader.
void ExpectAwaitsThird(raft::Replica& replica) {
  raft::NodeStatus node;
  raft::ReplicaGroup::Await(
      [&] {
        node = replica.Status().node;
        return node.term > raft::Term{0} ||
               (node.campaigns > 3 && node.awaited_founders == std::vector{raft::ReplicaId{3}});
      },
      "campaigns");
  EXPECT_EQ(node.term, raft::Term{0});
}

using FirstElectionTest = ServerGroupTest;

TEST_F(FirstElectionTest, EmptyMajorityWaitsForTheVoterThatHasTheData) {
  Found();
  Stop(3);
  for (const uint64_t id : {1, 2}) LoseDisk(id);
  for (const uint64_t id : {1, 2}) Start(id);
  for (const uint64_t id : {1, 2}) ExpectAwaitsThird(replica(id));
  Start(3);
  for (const uint64_t id : {1, 2}) Await([&] { return node(id).lost_data; });
  for (const uint64_t id : {1, 2, 3}) EXPECT_FALSE(raft::ProposeAndWait(replica(id), "x").ok());
}

TEST_F(FirstElectionTest, RefusalsNameTheAwaitedVoters) {
  Start(1);
  Await([&] { return !replica(1).awaited_founders().empty(); });
  const auto names_them = testing::HasSubstr("waits for the initial voters [2,3]");
  const absl::Status write = raft::ProposeAndWait(replica(1), "x").status();
  EXPECT_EQ(write.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(write.message()), names_them);
  const absl::Status read = raft::AwaitReadable(replica(1));
  EXPECT_EQ(read.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(read.message()), names_them);
  for (const uint64_t id : {2, 3}) Start(id);
  Write({1, 2, 3});
  Await([&] { return replica(1).awaited_founders().empty(); });
}

TEST_F(FirstElectionTest, VoterThatNeverComesCanBeLeftOutAndAddedLater) {
  for (const uint64_t id : {1, 2}) Start(id);
  ExpectAwaitsThird(replica(1));
  for (const uint64_t id : {1, 2}) Start(id, {1, 2});
  Write({1, 2});
  Join(3, {1, 2, 3});
  Change({1, 2}, kAddLearner, 3);
  Change({1, 2}, kAddVoter, 3);
  Await([&] { return node(3).configuration.voters.size() == 3; });
  EXPECT_GE(count(3), 1U);
}

TEST_F(FirstElectionTest, TieBreakerAndPriorityZeroTakePart) {
  options(2).config.priority = 0;
  options(3).config.tie_breaker = true;
  for (const uint64_t id : {3, 2}) Start(id);
  Await([&] { return node(3).awaited_founders == std::vector{raft::ReplicaId{1}}; });
  EXPECT_EQ(node(3).term, raft::Term{0});
  Start(1);
  Write({1, 2, 3});
}

class NewShardTest : public GroupLifecycleTest {
 protected:
  static constexpr raft::ClusterId kNewShard{2};

  void SetUp() override {
    StartAll(3);
    Found({1, 2, 3});
    for (const uint64_t host : {1, 2, 3})
      Await([&] { return At(host)->Status().node.configuration.identity != raft::kNoIdentity; });
    hosts_.erase(3);
  }
  void AwaitWriteToNewShard() {
    Await([&] {
      return raft::ProposeAndWait(*At(1, kNewShard), "x").ok() ||
             raft::ProposeAndWait(*At(2, kNewShard), "x").ok();
    });
  }
};

TEST_F(NewShardTest, IsFoundedWhileAProcessIsDown) {
  for (const uint64_t host : {1, 2}) ASSERT_EQ(Add(host, kNewShard), Code::kOk);
  AwaitWriteToNewShard();
}

TEST_F(NewShardTest, IsFoundedAfterARestartWhileAProcessIsDown) {
  for (const uint64_t host : {1, 2}) Restart(host);
  for (const uint64_t host : {1, 2}) ASSERT_EQ(Add(host, kNewShard), Code::kOk);
  for (const uint64_t host : {1, 2}) ASSERT_EQ(Add(host), Code::kOk);
  AwaitWriteToNewShard();
}

TEST_F(NewShardTest, IsNotFoundedByProcessesThatLostTheirCatalogs) {
  hosts_.clear();
  for (const uint64_t host : {1, 2}) {
    std::filesystem::remove_all(Path(host));
    std::filesystem::remove_all(directory_.path() + "/catalog" + std::to_string(host));
  }
  for (int start = 0; start < 2; ++start) {
    for (const uint64_t host : {1, 2}) Restart(host);
    for (const uint64_t host : {1, 2}) ASSERT_EQ(Add(host), Code::kOk);
    for (const uint64_t host : {1, 2}) ExpectAwaitsThird(*At(host));
  }
}

}  // namespace
}  // namespace blixard::rpc
