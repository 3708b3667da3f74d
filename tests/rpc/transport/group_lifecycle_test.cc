// Founding, moving, destroying and handing over the groups of MultiRaft processes on loopback.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/multi_raft.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::rpc {
namespace {

class GroupLifecycleTest : public testing::Test {
 protected:
  using Code = absl::StatusCode;
  using State = MultiRaft::GroupInfo::State;
  using enum raft::MemberChangeType;
  static constexpr raft::ClusterId kShard{1};

  struct Shard final : raft::LeadershipListener {
    void OnLeadershipChange(const raft::LeadershipEvent& event) override { on_leadership(event); }
    void OnRemoved() override { is_removed = true; }

    std::function<void(const raft::LeadershipEvent&)> on_leadership;
    std::function<void()> on_apply = [] {};
    raft::JournalStateMachine state{0, [this](raft::Callback) { on_apply(); }};
    std::atomic<bool> is_removed = false;
  };

  ~GroupLifecycleTest() override {
    for (auto& [id, host] : hosts_) host->Stop();
  }

  static void Await(const std::function<bool()>& holds) {
    raft::ReplicaGroup::Await(holds, "a condition");
  }

  // The first three are the founders.
  void StartAll(uint64_t count) {
    std::vector<TcpSocket> held;
    for (uint64_t id = 1; id <= count; ++id) {
      options_.addresses[raft::ReplicaId{id}] =
          held.emplace_back(TcpSocket::Listen("127.0.0.1:0").value()).LocalAddress();
      if (id <= 3) config_.voters.push_back(raft::ReplicaId{id});
    }
    held.clear();
    for (uint64_t id = 1; id <= count; ++id) Restart(id);
  }

  void Restart(uint64_t host) {
    hosts_.erase(host);
    options_.self = raft::ReplicaId{host};
    options_.catalog_directory = absl::StrCat(directory_.path(), "/catalog", host);
    hosts_[host] = MultiRaft::Start(options_).value();
  }

  std::string Path(uint64_t host, raft::ClusterId group = kShard) const {
    return absl::StrCat(directory_.path(), "/", host, "-", static_cast<uint64_t>(group));
  }

  Code Add(uint64_t host, raft::ClusterId group = kShard,
           decltype(&MultiRaft::AddGroup) call = &MultiRaft::AddGroup) {
    config_.cluster = group;
    config_.id = raft::ReplicaId{host};
    Shard& shard = shards_[host].emplace_back();
    shard.on_leadership = on_leadership_;
    return (*hosts_[host].*call)(config_, {.directory = Path(host, group), .reserve_bytes = 0},
                                 {.state_machine = shard.state, .leadership = &shard}, nullptr)
        .status()
        .code();
  }
  Code Reopen(uint64_t host) { return Add(host, kShard, &MultiRaft::ReopenGroup); }

  std::shared_ptr<raft::Replica> At(uint64_t host, raft::ClusterId group = kShard) const {
    return hosts_.at(host)->FindGroup(group);
  }

  void AtAnyHost(const std::function<bool(raft::Replica&)>& call) const {
    Await([&] {
      return std::ranges::any_of(
          hosts_, [&](const auto& host) { return At(host.first) && call(*At(host.first)); });
    });
  }
  void Write() const {
    AtAnyHost([](raft::Replica& replica) { return raft::ProposeAndWait(replica, "x").ok(); });
  }
  void Change(const raft::ConfigurationChange& change) const {
    AtAnyHost(
        [&](raft::Replica& replica) { return raft::ChangeMembersAndWait(replica, change).ok(); });
  }
  void Found(const std::vector<uint64_t>& hosts) {
    for (const uint64_t host : hosts) ASSERT_EQ(Add(host), Code::kOk);
    Write();
  }

  // Makes a voter that runs on an empty disk a member again.
  void Readmit(uint64_t host) const {
    for (const auto type : {kRemove, kAddLearner, kAddVoter})
      Change({.changes = {{type, raft::ReplicaId{host}}}});
  }

  void AddThirty(uint64_t host) {
    for (uint64_t group = 1; group <= 30; ++group)
      ASSERT_EQ(Add(host, raft::ClusterId{group}), Code::kOk);
  }
  int64_t CountLeaders(uint64_t host) const {
    return std::ranges::count_if(hosts_.at(host)->ListGroups(), [&](const auto& group) {
      return At(host, group.id)->leader() == raft::ReplicaId{host};
    });
  }

  const VolatileDirectory directory_;
  MultiRaftOptions options_ = {.fleet = raft::ClusterId{9}};
  raft::ReplicaConfig config_ = {.tick = absl::Milliseconds(10), .election_ticks = 25};
  std::function<void(const raft::LeadershipEvent&)> on_leadership_ = [](const auto&) {};
  std::map<uint64_t, std::deque<Shard>> shards_;
  std::map<uint64_t, std::unique_ptr<MultiRaft>> hosts_;
};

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

TEST_F(GroupLifecycleTest, DestroyedGroupIsNeverFoundedAgain) {
  StartAll(1);
  EXPECT_EQ(Reopen(1), Code::kNotFound);
  Found({1});
  Restart(1);
  EXPECT_EQ(hosts_[1]->ListGroups().at(0).state, State::kClosed);
  std::filesystem::rename(Path(1), Path(9));
  ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  std::filesystem::rename(Path(9), Path(1));  // as if its disk had not been mounted
  for (int i = 0; i < 2; ++i) ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(Path(1)));
  Restart(1);
  EXPECT_EQ(hosts_[1]->ListGroups().at(0).state, State::kDestroyed);
  EXPECT_EQ(Add(1), Code::kFailedPrecondition);
  EXPECT_EQ(Reopen(1), Code::kFailedPrecondition);
  const std::vector<raft::ReplicaId> founders = std::exchange(config_.voters, {});
  EXPECT_EQ(Add(1), Code::kOk);
  Restart(1);
  config_.voters = founders;
  ASSERT_EQ(Add(1), Code::kOk);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty());
}

TEST_F(GroupLifecycleTest, ReplicaThatHasJoinedNeverBecomesAFounder) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::remove_all(Path(1));
  for (const raft::ClusterId group : {kShard, raft::ClusterId{2}}) {  // a lost log, and a new one
    const std::vector<raft::ReplicaId> founders = std::exchange(config_.voters, {});
    ASSERT_EQ(Add(1, group), Code::kOk);
    Restart(1);
    config_.voters = founders;
    ASSERT_EQ(Add(1, group), Code::kOk);
    EXPECT_TRUE(At(1, group)->Status().node.configuration.IsEmpty()) << group;
  }
}

TEST_F(GroupLifecycleTest, InterruptedJoinDoesNotPassForTheFoundersLog) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::create_directory(Path(1));
  std::ofstream(Path(1) + "/snapshots") << "fails the start once the new log exists";
  config_.voters.clear();
  ASSERT_NE(Add(1), Code::kOk);
  std::filesystem::remove(Path(1) + "/snapshots");
  Restart(1);
  ASSERT_EQ(Reopen(1), Code::kOk);
  EXPECT_TRUE(At(1)->Status().node.configuration.IsEmpty());
}

TEST_F(GroupLifecycleTest, FounderReopensWhenItsDiskReturnsAfterAJoin) {
  StartAll(1);
  Found({1});
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  Restart(1);
  std::filesystem::remove_all(Path(1));
  std::filesystem::rename(Path(9), Path(1));
  ASSERT_EQ(Reopen(1), Code::kOk);
  Write();
}

TEST_F(GroupLifecycleTest, ReplacedDiskCannotOutvoteAnAcknowledgedWrite) {
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  Restart(1);
  std::filesystem::rename(Path(1), Path(9));
  config_.voters.clear();
  ASSERT_EQ(Add(1), Code::kOk);
  Readmit(1);
  Await([&] { return raft::AwaitReadable(*At(3)).ok(); });
  Restart(3);
  Write();
  Await([&] { return raft::AwaitReadable(*At(2)).ok(); });
  const size_t written = shards_[2].back().state.journal().size();
  for (const uint64_t host : {1, 2}) Restart(host);
  std::filesystem::rename(Path(1), Path(8));
  std::filesystem::rename(Path(9), Path(1));
  EXPECT_EQ(Reopen(1), Code::kDataLoss);
  if (At(1) == nullptr) {
    std::filesystem::remove_all(Path(1));
    std::filesystem::rename(Path(8), Path(1));
    ASSERT_EQ(Reopen(1), Code::kOk);
  }
  ASSERT_EQ(Reopen(3), Code::kOk);
  Await([&] { return raft::AwaitReadable(*At(3)).ok(); });
  EXPECT_GE(shards_[3].back().state.journal().size(), written);
}

// Process 1 starts on any of its disks. An empty one is readmitted or left empty.
TEST_F(GroupLifecycleTest, OfAllDisksWithDataOnlyTheLatestStarts) {
  StartAll(3);
  Found({1, 2, 3});
  Await([&] { return raft::AwaitReadable(*At(1)).ok(); });
  config_.voters.clear();
  std::mt19937 random(TestSeed());
  std::vector<uint64_t> filled = {10};  // oldest first; each is at Path(disk) while unmounted
  uint64_t disk = filled.back();
  for (int step = 0; step < 30; ++step) {
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", step ", step));
    Restart(1);
    std::filesystem::rename(Path(1), Path(disk));
    // The founder's log needs its voters, which a destruction forgets.
    if (filled.size() > 1 && random() % 4 == 0) {
      ASSERT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
    }
    disk = 10 + random() % 5;
    std::filesystem::create_directory(Path(disk));
    std::filesystem::rename(Path(disk), Path(1));
    const bool is_empty = std::ranges::count(filled, disk) == 0;
    ASSERT_EQ(Add(1), is_empty || disk == filled.back() ? Code::kOk : Code::kDataLoss);
    if (!is_empty || random() % 2 == 0) continue;
    Readmit(1);
    filled.push_back(disk);
  }
}

TEST_F(GroupLifecycleTest, InterruptedDestructionIsFinishedAndSparesOtherFiles) {
  StartAll(1);
  Found({1});
  hosts_[1]->Stop();
  std::ofstream(Path(1) + "/notes") << "the owner's";
  std::filesystem::rename(options_.catalog_directory + "/1.active",
                          options_.catalog_directory + "/1.destroying");
  Restart(1);
  EXPECT_FALSE(std::filesystem::exists(Path(1) + "/wal"));
  EXPECT_TRUE(std::filesystem::exists(Path(1) + "/notes"));
  hosts_.clear();
  std::ofstream(options_.catalog_directory + "/1.destroyed", std::ios::app) << "x";
  EXPECT_EQ(MultiRaft::Start(options_).status().code(), Code::kDataLoss);
}

TEST_F(GroupLifecycleTest, CatalogDoesNotTrustAPathAlone) {
  StartAll(1);
  Found({1});
  ASSERT_EQ(Add(1, raft::ClusterId{2}), Code::kOk);
  Restart(1);
  std::filesystem::remove_all(Path(1));
  EXPECT_EQ(Reopen(1), Code::kDataLoss);
  std::filesystem::rename(Path(1, raft::ClusterId{2}), Path(1));
  EXPECT_EQ(hosts_[1]->DestroyGroup(kShard).code(), Code::kFailedPrecondition);
  EXPECT_TRUE(std::filesystem::exists(Path(1) + "/wal"));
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
  for (const uint64_t host : {1, 2}) AddThirty(host);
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
  Found({1, 3});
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

// Process 1 founds a group alone. Whatever follows, its replica has either that membership and all
// writes, or no membership. The founder's disk can be reopened until the group is destroyed.
class GroupCatalogPropertyTest : public GroupLifecycleTest {
 protected:
  enum class Disk : uint8_t { kMounted, kUnmounted, kErased };

  void FoundAgain() {
    hosts_.clear();
    for (const std::string& path : {Path(1), Path(9), options_.catalog_directory})
      std::filesystem::remove_all(path);
    Restart(1);
    config_.voters = founders_;
    Found({1});
    written_ = 1;
    disk_ = Disk::kMounted;
    was_destroyed_ = false;
  }

  void Step() {
    hosts_[1]->RemoveGroup(kShard).IgnoreError();
    if (random_() % 4 == 0) Restart(1);
    config_.voters = {raft::ReplicaId{1}, raft::ReplicaId{2}};
    config_.voters.resize(random_() % 3);
    const auto choice = random_() % 16;
    if (choice < 1) return Destroy();
    if (choice < 5) return ChangeDisk();
    if (choice < 8) return FailOnceTheLogExists();
    const Code started = choice < 11 ? Reopen(1) : Add(1);
    if (started == Code::kOk) return CheckReplica();
    EXPECT_TRUE(disk_ != Disk::kMounted || was_destroyed_) << started;
  }

 private:
  void Destroy() {
    EXPECT_EQ(hosts_[1]->DestroyGroup(kShard), absl::OkStatus());
    EXPECT_FALSE(std::filesystem::exists(Path(1)));
    was_destroyed_ = true;
    if (disk_ == Disk::kMounted) disk_ = Disk::kErased;
  }

  void ChangeDisk() {
    if (disk_ == Disk::kMounted) {
      std::filesystem::rename(Path(1), Path(9));
      disk_ = Disk::kUnmounted;
      return;
    }
    std::filesystem::remove_all(Path(1));
    if (disk_ == Disk::kErased || random_() % 3 == 0) return;
    std::filesystem::rename(Path(9), Path(1));
    disk_ = Disk::kMounted;
  }

  void FailOnceTheLogExists() {
    const std::string snapshots = Path(1) + "/snapshots";
    std::filesystem::create_directory(Path(1));
    std::filesystem::remove(snapshots);
    std::ofstream(snapshots) << "not a directory";
    EXPECT_NE(Add(1), Code::kOk);
    std::filesystem::remove(snapshots);
    if (std::filesystem::is_empty(Path(1))) std::filesystem::remove(Path(1));
  }

  void CheckReplica() {
    const raft::NodeStatus node = At(1)->Status().node;
    if (disk_ != Disk::kMounted) {
      EXPECT_TRUE(node.configuration.IsEmpty());
      return;
    }
    ASSERT_EQ(node.configuration.voters, founders_);
    Write();
    EXPECT_GE(shards_[1].back().state.journal().size(), ++written_);
  }

  const std::vector<raft::ReplicaId> founders_ = {raft::ReplicaId{1}};
  std::mt19937 random_{TestSeed()};
  Disk disk_ = Disk::kMounted;
  bool was_destroyed_ = false;
  size_t written_ = 0;
};

TEST_F(GroupCatalogPropertyTest, NoHistoryFoundsASecondGroupOrLosesTheFirst) {
  config_.tick = absl::Milliseconds(1);
  config_.election_ticks = 10;
  StartAll(1);
  for (int round = 0; round < 30 && !HasFailure(); ++round) {
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", round ", round));
    FoundAgain();
    for (int i = 0; i < 12 && !HasFailure(); ++i) Step();
  }
}

}  // namespace
}  // namespace blixard::rpc
