// Founding, moving and handing over the groups of MultiRaft processes.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "tests/rpc/transport/group_fixture.h"

namespace blixard::rpc {
namespace {

TEST_F(GroupLifecycleTest, RecreatedGroupRejectsAStaleReplica) {
  StartAll(3);
  Found({1, 2, 3});
  for (int i = 0; i < 20; ++i) Write();
  Await([&] { return raft::AwaitReadable(*At(3)).ok(); });
  for (const auto& [id, host] : hosts_) ASSERT_TRUE(host->RemoveGroup(kShard).ok());
  for (const uint64_t host : {1, 2}) {
    std::filesystem::remove_all(Path(host));
    ASSERT_EQ(Add(host), Code::kDataLoss);
    std::filesystem::remove_all(absl::StrCat(directory_.path(), "/catalog", host));
    Restart(host);
  }
  config_.voters.pop_back();  // the first election would wait for the stale replica
  Found({1, 2});
  for (const uint64_t host : {1, 2}) Restart(host);
  for (const uint64_t host : {2, 3}) ASSERT_EQ(Reopen(host), Code::kOk);
  Await([&] { return At(3)->Status().node.campaigns >= 3 || At(3)->leader() != raft::kNoReplica; });
  EXPECT_FALSE(raft::AwaitReadable(*At(3)).ok());
  EXPECT_EQ(At(2)->leader(), raft::kNoReplica);
}

TEST_F(GroupLifecycleTest, ListenerFindsTheStateOfItsEvent) {
  StartAll(1);
  absl::Notification leads;
  on_leadership_ = [&](const raft::LeadershipEvent& event) {
    if (event.role != raft::Role::kLeader) return;
    EXPECT_EQ(At(1)->leader(), event.leader);
    leads.Notify();
  };
  Found({1});
  leads.WaitForNotification();
}

TEST_F(GroupLifecycleTest, CallbackCannotTakeTheLastSharedThreadByWaiting) {
  options_.apply_threads = 1;
  StartAll(1);
  ASSERT_EQ(Add(1, raft::ClusterId{2}), Code::kOk);
  const auto other = At(1, raft::ClusterId{2});
  Await([&] { return raft::AwaitReadable(*other).ok(); });
  const auto wait = [other] {
    EXPECT_EQ(raft::ProposeAndWait(*other, "x").status().code(), Code::kFailedPrecondition);
    EXPECT_EQ(raft::AwaitReadable(*other).code(), Code::kFailedPrecondition);
  };
  on_leadership_ = [wait](const raft::LeadershipEvent& event) {
    if (event.role == raft::Role::kLeader) wait();
  };
  ASSERT_EQ(Add(1), Code::kOk);
  shards_[1].back().on_apply = wait;
  Write();
}

TEST_F(GroupLifecycleTest, RemovedMembersAreToldAlsoAfterBeingDown) {
  StartAll(4);
  Found({1, 2, 3});
  config_.voters.clear();
  ASSERT_EQ(Add(4), Code::kOk);
  Change({.changes = {{kAddLearner, raft::ReplicaId{4}}}});
  Await([&] { return raft::AwaitReadable(*At(4)).ok(); });
  Restart(1);
  Change({.changes = {{kRemove, raft::ReplicaId{1}}, {kRemove, raft::ReplicaId{4}}}});
  ASSERT_EQ(Reopen(1), Code::kOk);
  Await([&] { return shards_[1].back().is_removed && shards_[4].back().is_removed; });
  EXPECT_FALSE(shards_[2].back().is_removed || shards_[3].back().is_removed);
  EXPECT_FALSE(At(1)->Status().node.configuration.HasMember(raft::ReplicaId{1}));
  Change({.changes = {{kAddLearner, raft::ReplicaId{1}}}});
  Await([&] { return !At(1)->Status().is_removed; });
}

TEST_F(GroupLifecycleTest, MembershipCallsSkipWhatIsDoneAndRefuseWhatCannotBe) {
  StartAll(1);
  Found({1});
  const auto replica = At(1);
  const raft::ReplicaId two{2};
  const raft::ConfigurationChange promote = {.changes = {{kAddVoter, two}}};
  EXPECT_EQ(raft::ChangeMembersAndWait(*replica, promote).code(), Code::kFailedPrecondition);
  for (int i = 0; i < 2; ++i)
    Change({.changes = {{kRemove, raft::ReplicaId{7}}, {kAddLearner, two}}});
  EXPECT_TRUE(replica->Status().node.configuration.HasLearner(two));
  EXPECT_EQ(raft::ChangeMembersAndWait(*replica, promote, absl::Milliseconds(50)).code(),
            Code::kDeadlineExceeded);
  hosts_[1]->Stop();
  EXPECT_EQ(raft::ChangeMembersAndWait(*replica, promote).code(), Code::kUnavailable);
  EXPECT_EQ(raft::TakeLeadershipAndWait(*replica).code(), Code::kUnavailable);
}

TEST_F(GroupLifecycleTest, LeaderWithoutAQuorumDoesNotReportAChangeAsDone) {
  StartAll(3);
  Found({1, 2, 3});
  const raft::ConfigurationChange done = {.changes = {{kRemove, raft::ReplicaId{7}}}};
  Await([&] {
    return raft::TakeLeadershipAndWait(*At(1)).ok() &&
           raft::ChangeMembersAndWait(*At(1), done).ok();
  });
  for (const uint64_t host : {2, 3}) ASSERT_TRUE(hosts_[host]->RemoveGroup(kShard).ok());
  EXPECT_FALSE(raft::ChangeMembersAndWait(*At(1), done).ok());
}

TEST_F(GroupLifecycleTest, StopHandsOverAllGroups) {
  config_.election_ticks = 100'000;  // so no election can stand in for a transfer
  StartAll(3);
  for (const uint64_t host : {1, 2, 3}) AddThirty(host);
  for (const auto& group : hosts_[1]->ListGroups()) {
    const auto replica = At(1, group.id);
    Await([&] {
      if (replica->Status().node.role != raft::Role::kCandidate)
        replica->Request({.kind = raft::ReplicaRequest::Kind::kCampaign});
      absl::SleepFor(absl::Milliseconds(10));
      return raft::ProposeAndWait(*replica, "x").ok();
    });
  }
  hosts_[1]->Stop();
  Await([&] { return CountLeaders(2) + CountLeaders(3) == 30; });
}

TEST_F(GroupLifecycleTest, BalanceSpreadsLeadersAmongTheHighestPriority) {
  options_.balance_leaders = true;
  StartAll(3);
  for (const uint64_t host : {1, 2, 3}) AddThirty(host);
  Await([&] { return CountLeaders(1) == 10 && CountLeaders(2) == 10 && CountLeaders(3) == 10; });
  Restart(3);
  Await([&] { return CountLeaders(1) == 15 && CountLeaders(2) == 15; });
  AddThirty(3);
  Await([&] { return CountLeaders(1) == 10 && CountLeaders(2) == 10 && CountLeaders(3) == 10; });
  config_.priority = raft::kHighestPriority - 1;
  for (const uint64_t host : {1, 2}) {
    Restart(host);
    AddThirty(host);
  }
  Await([&] { return CountLeaders(3) == 30; });
}

TEST_F(GroupLifecycleTest, FormerLeaderIsToldWhileAMemberThatItNeverKnewLeads) {
  StartAll(4);
  Found({1, 2, 3});
  Await([&] { return raft::TakeLeadershipAndWait(*At(1)).ok(); });
  Change({.changes = {{kRemove, raft::ReplicaId{1}}}});
  Restart(1);
  config_.voters.clear();
  ASSERT_EQ(Add(4), Code::kOk);
  for (const auto type : {kAddLearner, kAddVoter})
    Change({.changes = {{type, raft::ReplicaId{4}}}});
  Await([&] { return raft::TakeLeadershipAndWait(*At(4)).ok(); });
  ASSERT_EQ(Reopen(1), Code::kOk);
  Await([&] { return shards_[1].back().is_removed.load(); });
}

TEST_F(GroupLifecycleTest, VotersCanBeCorrectedOnlyWhileTheLogIsEmpty) {
  StartAll(3);
  const std::vector<raft::ReplicaId> founders = config_.voters;
  config_.voters.pop_back();
  ASSERT_EQ(Add(1), Code::kOk);
  Restart(1);
  config_.voters = founders;
  Found({1, 2, 3});
  Restart(1);
  config_.voters.resize(1);
  ASSERT_EQ(Add(1), Code::kOk);
  EXPECT_EQ(At(1)->Status().node.configuration.voters, founders);
}

TEST_F(GroupLifecycleTest, RecordOfTheVotersIsRefusedIfCorruptAndWrittenIfMissing) {
  StartAll(1);
  Found({1});
  Restart(1);
  const std::string record = Path(1) + "/wal/INITIAL_VOTERS";
  std::fstream(record) << "2";
  ASSERT_EQ(Reopen(1), Code::kDataLoss);
  std::filesystem::remove(record);  // as in a log of 0.3.0
  for (int i = 0; i < 2; ++i) {
    ASSERT_EQ(Add(1), Code::kOk);
    EXPECT_EQ(At(1)->Status().node.configuration.voters.size(), 1u);
    Restart(1);
    config_.voters.push_back(raft::ReplicaId{2});
  }
}

TEST_F(GroupLifecycleTest, AddressThatWouldBeUsedMustBeOne) {
  StartAll(2);
  config_.voters.pop_back();
  Found({1});
  const auto add = [&](uint64_t id) {
    return raft::ChangeMembersAndWait(*At(1),
                                      {.changes = {{kAddLearner, raft::ReplicaId{id}, "nonsense"}}})
        .code();
  };
  EXPECT_EQ(add(3), Code::kInvalidArgument);
  EXPECT_EQ(add(2), Code::kOk) << "the configured address overrides it";
}

}  // namespace
}  // namespace blixard::rpc
