// Three MultiRaft hosts on loopback, with real files.
#include "rpc/transport/multi_raft.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/net/tcp_socket.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/seed.h"

namespace blixard::rpc {
namespace {

using absl::StatusCode;

// The set of all requests. Applying "block" and saving "slow snapshot" wait for `gate`.
class Requests final : public raft::StringStateMachine {
 public:
  explicit Requests(absl::Notification& gate) : gate_(gate) {}

  bool Has(const std::string& request) const {
    const std::lock_guard lock(mutex_);
    return requests_.contains(request);
  }

  std::function<void()> on_apply = [] {};

 private:
  std::string CarryOut(absl::string_view request) override {
    on_apply();
    if (request == "block") gate_.WaitForNotification();
    const std::lock_guard lock(mutex_);
    requests_.emplace(request);
    return "done";
  }
  std::string Save() override {
    if (Has("slow snapshot")) gate_.WaitForNotification();
    const std::lock_guard lock(mutex_);
    return absl::StrJoin(requests_, "\n");
  }
  absl::Status Load(absl::string_view state) override {
    const std::lock_guard lock(mutex_);
    requests_ = absl::StrSplit(state, '\n');
    return absl::OkStatus();
  }

  absl::Notification& gate_;
  mutable std::mutex mutex_;
  std::set<std::string> requests_;  // guarded by mutex_
};

bool Eventually(const std::function<bool()>& holds) {
  const absl::Time deadline = absl::Now() + absl::Seconds(60);
  while (!holds()) {
    if (absl::Now() > deadline) return false;
    absl::SleepFor(absl::Milliseconds(2));
  }
  return true;
}

size_t EntriesOf(const char* directory) {
  return static_cast<size_t>(std::distance(std::filesystem::directory_iterator(directory), {}));
}

class MultiRaftTest : public ::testing::Test {
 protected:
  ~MultiRaftTest() override {
    if (!gate_.HasBeenNotified()) gate_.Notify();
  }

  void StartHosts(uint64_t count) {
    {
      std::vector<TcpSocket> held;
      for (uint64_t id = 1; id <= count; ++id) {
        held.push_back(TcpSocket::Listen("127.0.0.1:0").value());
        options_.addresses[raft::ReplicaId{id}] = held.back().LocalAddress();
        config_.voters.push_back(raft::ReplicaId{id});
      }
    }
    for (const raft::ReplicaId id : config_.voters) {
      options_.self = id;
      hosts_.push_back(MultiRaft::Start(options_).value());
    }
  }

  std::string DirectoryOf(size_t host, uint64_t group) const {
    return absl::StrCat(directory_.path(), "/", host, "-", group);
  }

  raft::ReplicaConfig ConfigOf(size_t host, uint64_t group) const {
    raft::ReplicaConfig config = config_;
    config.cluster = raft::ClusterId{group};
    config.id = raft::ReplicaId{host + 1};
    return config;
  }

  absl::Status Add(size_t host, uint64_t group) {
    auto state = std::make_unique<Requests>(gate_);
    const auto added = hosts_[host]->AddGroup(ConfigOf(host, group),
                                              {.directory = DirectoryOf(host, group),
                                               .reserve_bytes = 0,
                                               .segment_bytes = segment_bytes_},
                                              {.state_machine = *state},
                                              [this](const absl::Status&) { ++failures_; });
    if (added.ok()) states_[{host, group}] = std::move(state);
    return added.status();
  }

  void AddEverywhere(uint64_t groups) {
    for (size_t host = 0; host < hosts_.size(); ++host) {
      for (uint64_t group = 1; group <= groups; ++group)
        ASSERT_EQ(Add(host, group), absl::OkStatus());
    }
  }

  std::shared_ptr<raft::Replica> Find(size_t host, uint64_t group) const {
    return hosts_[host]->FindGroup(raft::ClusterId{group});
  }

  bool TryCommit(uint64_t group, const std::string& request,
                 absl::Duration limit = absl::Seconds(1)) const {
    for (size_t host = 0; host < hosts_.size(); ++host) {
      const auto replica = Find(host, group);
      if (replica != nullptr && raft::ProposeAndWait(*replica, request, limit).ok()) return true;
    }
    return false;
  }
  bool Commit(uint64_t group, const std::string& request) const {
    return Eventually([&] { return TryCommit(group, request); });
  }

  const VolatileDirectory directory_;
  MultiRaftOptions options_ = {.fleet = raft::ClusterId{9}};
  raft::ReplicaConfig config_ = {.tick = absl::Milliseconds(20), .election_ticks = 25};
  uint64_t segment_bytes_ = raft::DiskOptions().segment_bytes;
  absl::Notification gate_;
  std::atomic<int> failures_ = 0;
  std::map<std::pair<size_t, uint64_t>, std::unique_ptr<Requests>> states_;
  std::vector<std::unique_ptr<MultiRaft>> hosts_;
};

TEST_F(MultiRaftTest, GroupsAddNoThreadsAndTwoDescriptors) {
  constexpr size_t kGroups = 50;
  StartHosts(1);
  const size_t threads = EntriesOf("/proc/self/task");
  const size_t descriptors = EntriesOf("/proc/self/fd");
  AddEverywhere(kGroups);
  for (uint64_t group = 1; group <= kGroups; ++group) ASSERT_TRUE(Commit(group, "x"));
  EXPECT_EQ(EntriesOf("/proc/self/task"), threads);
  EXPECT_TRUE(Eventually([&] { return EntriesOf("/proc/self/fd") <= descriptors + 2 * kGroups; }));
}

TEST_F(MultiRaftTest, RefusesBadCallsAndKeepsRunning) {
  StartHosts(1);
  AddEverywhere(1);
  EXPECT_EQ(Add(0, 1).code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(hosts_[0]->RemoveGroup(raft::ClusterId{2}).code(), StatusCode::kNotFound);
  Requests state(gate_);
  const auto add = [&](const raft::ReplicaConfig& config, const std::string& directory) {
    return hosts_[0]
        ->AddGroup(config, {.directory = directory}, {state}, [](const absl::Status&) {})
        .status()
        .code();
  };
  EXPECT_EQ(add(ConfigOf(1, 2), DirectoryOf(0, 2)), StatusCode::kInvalidArgument);
  EXPECT_EQ(add(ConfigOf(0, 0), DirectoryOf(0, 2)), StatusCode::kInvalidArgument);
  EXPECT_EQ(add(ConfigOf(0, 2), DirectoryOf(0, 1)), StatusCode::kUnavailable);
  options_.apply_threads = 0;
  EXPECT_THAT(MultiRaft::Start(options_).status().ToString(),
              testing::HasSubstr("apply_threads: want 1 to 256"));
  EXPECT_EQ(Add(0, 2), absl::OkStatus());
  EXPECT_TRUE(Commit(1, "x"));
  hosts_[0]->Stop();
  EXPECT_EQ(Add(0, 3).code(), StatusCode::kUnavailable);
}

TEST_F(MultiRaftTest, RefusesAGroupBeforeDescriptorsRunOut) {
  StartHosts(1);
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit low = {.rlim_cur = 129, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  const absl::Status added = Add(0, 1);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_EQ(added.code(), StatusCode::kResourceExhausted);
}

TEST_F(MultiRaftTest, AcceptedGroupsGrowDespiteTheApplicationsDescriptors) {
  StartHosts(1);
  const std::vector<std::ifstream> own = [] {
    std::vector<std::ifstream> files(200);
    for (std::ifstream& file : files) file.open("/dev/null");
    return files;
  }();
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit low = {.rlim_cur = EntriesOf("/proc/self/fd") + 200, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  uint64_t groups = 0;
  absl::Status added;
  while ((added = Add(0, groups + 1)).ok()) ++groups;
  EXPECT_EQ(added.code(), StatusCode::kResourceExhausted) << added;
  EXPECT_GT(groups, 20);
  for (uint64_t i = 0; i < 25 * groups && !HasFailure(); ++i)
    EXPECT_TRUE(Commit(1 + i % groups, std::string(4000, 'x')));
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_EQ(failures_, 0);
}

TEST_F(MultiRaftTest, MemberAddressOfOneGroupDoesNotCutOffAnother) {
  StartHosts(3);
  AddEverywhere(2);
  ASSERT_TRUE(Eventually([&] {
    for (size_t host = 0; host < 3; ++host) {
      raft::ReplicaRequest request = {.kind = raft::ReplicaRequest::Kind::kChangeMembers};
      request.change.changes = {
          {raft::MemberChangeType::kAddVoter, raft::ReplicaId{3}, "127.0.0.1:1"}};
      Find(host, 1)->Request(std::move(request));
    }
    absl::SleepFor(absl::Milliseconds(50));
    return !Find(0, 1)->Status().node.configuration.addresses.empty() &&
           !Find(1, 1)->Status().node.configuration.addresses.empty();
  }));
  ASSERT_TRUE(Commit(2, "after"));
  EXPECT_TRUE(Eventually([&] { return states_.at({2, 2})->Has("after"); }));
  EXPECT_TRUE(Eventually([&] { return raft::AwaitReadable(*Find(2, 2), absl::Seconds(1)).ok(); }));
}

TEST_F(MultiRaftTest, SecondRemovalWaitsForTheFirst) {
  StartHosts(1);
  AddEverywhere(1);
  ASSERT_TRUE(Commit(1, "x"));
  absl::Notification entered;
  states_.at({0, 1})->on_apply = [&] { entered.Notify(); };
  EXPECT_FALSE(TryCommit(1, "block", absl::Milliseconds(50)));
  entered.WaitForNotification();
  const auto remove = [&] {
    hosts_[0]->RemoveGroup(raft::ClusterId{1}).IgnoreError();
    EXPECT_TRUE(states_.at({0, 1})->Has("block"));
  };
  const std::array<std::jthread, 2> threads = {std::jthread(remove), std::jthread(remove)};
  absl::SleepFor(absl::Milliseconds(100));
  gate_.Notify();
}

TEST_F(MultiRaftTest, RefusesARemovalFromACallback) {
  StartHosts(1);
  AddEverywhere(2);
  states_.at({0, 1})->on_apply = [&] {
    for (const uint64_t group : {1, 2})
      EXPECT_EQ(hosts_[0]->RemoveGroup(raft::ClusterId{group}).code(),
                StatusCode::kFailedPrecondition);
  };
  EXPECT_TRUE(Commit(1, "x"));
  EXPECT_TRUE(Commit(2, "x"));
}

TEST_F(MultiRaftTest, HandleOutlivesItsGroupAndHost) {
  StartHosts(1);
  AddEverywhere(1);
  const auto replica = Find(0, 1);
  hosts_.clear();
  EXPECT_EQ(raft::ProposeAndWait(*replica, "x").status().code(), StatusCode::kUnavailable);
  EXPECT_EQ(raft::AwaitReadable(*replica).code(), StatusCode::kUnavailable);
}

TEST_F(MultiRaftTest, DirectoryMovesToAReplicaOfItsOwn) {
  class NoPeers : public raft::Transport {
    void Send(const raft::Message&) override {}
    void Flush() override {}
  } transport;
  StartHosts(1);
  AddEverywhere(1);
  ASSERT_TRUE(Commit(1, "shared"));
  ASSERT_EQ(hosts_[0]->RemoveGroup(raft::ClusterId{1}), absl::OkStatus());
  {
    Requests state(gate_);
    const auto own =
        raft::ReplicaOnDisk::Start(
            ConfigOf(0, 1),
            {.directory = DirectoryOf(0, 1), .reserve_bytes = 0, .segment_bytes = 1 << 20},
            {transport, state}, [](const absl::Status&) {})
            .value();
    ASSERT_TRUE(Eventually([&] { return raft::ProposeAndWait(own->replica(), "own").ok(); }));
  }
  AddEverywhere(1);
  ASSERT_TRUE(Commit(1, "x"));
  EXPECT_TRUE(states_.at({0, 1})->Has("shared"));
  EXPECT_TRUE(states_.at({0, 1})->Has("own"));
}

TEST_F(MultiRaftTest, BlockedGroupsDoNotStopTheOthers) {
  config_.election_ticks = 100;  // also on a busy machine, no leader is lost
  config_.snapshot_entries = 5;
  StartHosts(3);
  AddEverywhere(4);
  for (uint64_t group = 1; group <= 4; ++group) ASSERT_TRUE(Commit(group, "first"));
  ASSERT_TRUE(Eventually([&] { return Find(0, 1)->leader() != raft::kNoReplica; }));
  const raft::ReplicaId leader = Find(0, 1)->leader();
  EXPECT_FALSE(TryCommit(1, "block", absl::Milliseconds(50)));
  for (int i = 0; i < 6; ++i) TryCommit(2, "slow snapshot", absl::Milliseconds(50));
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Commit(3 + i % 2, absl::StrCat(i)));
  EXPECT_TRUE(Eventually([&] { return Find(0, 3)->Status().counters.snapshots.taken > 0; }));
  EXPECT_EQ(Find(0, 1)->leader(), leader);
  gate_.Notify();
  EXPECT_TRUE(Commit(1, "last"));
  EXPECT_TRUE(Commit(2, "last"));
}

// A read ends in the round that a peer's message starts, which must not block the transport.
TEST_F(MultiRaftTest, BlockedRoundDoesNotStopTheOthersWithTwoProtocolThreads) {
  struct BlockingListener : raft::ReadListener {
    void OnReadEnd(uint64_t, raft::ReadEnd, raft::LogIndex) override {
      entered.Notify();
      released.WaitForNotification();
    }
    absl::Notification entered;
    absl::Notification released;
  } listener;
  options_.protocol_threads = 2;
  StartHosts(2);
  AddEverywhere(2);
  ASSERT_TRUE(Commit(1, "x"));
  ASSERT_TRUE(Eventually([&] { return raft::AwaitReadable(*Find(0, 1), absl::Seconds(1)).ok(); }));
  ASSERT_EQ(Find(0, 1)->Read({.listener = &listener}), absl::OkStatus());
  listener.entered.WaitForNotification();
  EXPECT_TRUE(Commit(2, "x"));
  listener.released.Notify();
  hosts_.clear();
}

TEST_F(MultiRaftTest, FailedGroupStopsAloneAndCanBeRemoved) {
  StartHosts(1);
  AddEverywhere(2);
  ASSERT_TRUE(Commit(1, "x"));
  ASSERT_TRUE(Eventually([&] {
    std::error_code error;  // the replica may be creating or renaming a segment
    std::filesystem::remove_all(DirectoryOf(0, 1), error);
    return !error;
  }));
  EXPECT_FALSE(TryCommit(1, "lost"));
  EXPECT_TRUE(Eventually([&] { return failures_ == 1; }));
  EXPECT_TRUE(Commit(2, "x"));
  EXPECT_EQ(hosts_[0]->RemoveGroup(raft::ClusterId{1}), absl::OkStatus());
}

TEST_F(MultiRaftTest, MoreGroupsThanTransferSlotsCatchUp) {
  constexpr uint64_t kGroups = 24;
  config_.snapshot_entries = 5;
  config_.max_retained_bytes = 0;
  StartHosts(3);
  AddEverywhere(kGroups);
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(Commit(group, "first"));
    ASSERT_EQ(hosts_[2]->RemoveGroup(raft::ClusterId{group}), absl::OkStatus());
  }
  for (uint64_t i = 0; i < 20 * kGroups; ++i)
    ASSERT_TRUE(Commit(1 + i % kGroups, absl::StrCat(i, std::string(4000, '.'))));
  for (uint64_t group = 1; group <= kGroups; ++group) ASSERT_EQ(Add(2, group), absl::OkStatus());
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(Commit(group, "last"));
    EXPECT_TRUE(Eventually([&] { return states_.at({2, group})->Has("last"); }));
  }
}

TEST_F(MultiRaftTest, OnlyLargeLogsTakeSnapshotsForTheBudget) {
  options_.max_log_bytes = 64 << 10;
  StartHosts(1);
  AddEverywhere(2);
  ASSERT_TRUE(Commit(2, "x"));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Commit(1, std::string(2000, 'x')));
  EXPECT_TRUE(Eventually([&] { return Find(0, 1)->Status().counters.snapshots.taken > 0; }));
  EXPECT_EQ(Find(0, 2)->Status().counters.snapshots.taken, 0);
}

TEST_F(MultiRaftTest, GroupsShareOneLimitOnTheirKeptLogs) {
  constexpr uint64_t kGroups = 8;  // more than the slots for one peer
  constexpr uint64_t kLimit = 12 << 20;
  options_.max_catch_up_bytes = kLimit;
  segment_bytes_ = 128 << 10;
  config_.prefers_log = true;
  config_.snapshot_bytes = 32 << 10;
  config_.max_retained_bytes = 0;
  config_.election_ticks = 40;  // a change of leader would cost a snapshot
  StartHosts(3);
  AddEverywhere(kGroups);
  const auto kept = [&](uint64_t group) { return Find(0, group)->Status().kept_log_bytes; };
  const auto write_until_kept = [&](uint64_t group, uint64_t bytes) {
    return Eventually(
        [&] { return TryCommit(group, std::string(4000, 'x')) && kept(group) >= bytes; });
  };
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_EQ(raft::TakeLeadershipAndWait(*Find(0, group), absl::Minutes(1)), absl::OkStatus());
    ASSERT_TRUE(Commit(group, "first"));
    ASSERT_TRUE(Eventually([&] { return states_.at({2, group})->Has("first"); }));
    ASSERT_EQ(hosts_[2]->RemoveGroup(raft::ClusterId{group}), absl::OkStatus());
  }
  for (uint64_t group = 2; group <= kGroups; ++group)
    ASSERT_TRUE(write_until_kept(group, kLimit / 10));
  // Alone, this group would be far from the limit. It is the largest, and loses its log.
  ASSERT_TRUE(write_until_kept(1, kLimit / 6));
  uint64_t most = 0;
  ASSERT_TRUE(Eventually([&] {
    most = std::max(most, kept(1));
    return (most > kLimit / 3 || TryCommit(1, std::string(4000, 'x'))) && kept(1) == 0;
  }));
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(Commit(group, "last"));
    ASSERT_EQ(Add(2, group), absl::OkStatus());
  }
  for (uint64_t group = 1; group <= kGroups; ++group) {
    EXPECT_TRUE(
        Eventually([&] { return states_.at({2, group})->Has("last") && kept(group) == 0; }));
    EXPECT_EQ(Find(2, group)->Status().counters.snapshots.received, group == 1 ? 1 : 0) << group;
  }
}

TEST_F(MultiRaftTest, NoAcknowledgedWriteIsLostWhileGroupsComeAndGo) {
  constexpr uint64_t kGroups = 8;
  config_.tick = absl::Milliseconds(10);
  config_.election_ticks = 10;
  config_.snapshot_entries = 20;
  config_.max_retained_bytes = 0;  // a replica that returns needs a snapshot
  StartHosts(3);
  AddEverywhere(kGroups);
  std::array<std::vector<std::string>, kGroups> acknowledged;
  std::atomic<size_t> commits = 0;
  {
    std::vector<std::jthread> writers;
    for (uint64_t group = 1; group <= kGroups; ++group) {
      writers.emplace_back([&, group](const std::stop_token& stop) {
        for (int i = 0; !stop.stop_requested(); ++i) {
          absl::SleepFor(absl::Milliseconds(2));
          const std::string request = absl::StrCat(i, std::string(200, '.'));
          if (!TryCommit(group, request)) continue;
          acknowledged[group - 1].push_back(request);
          ++commits;
        }
      });
    }
    std::mt19937 random(TestSeed());
    for (int change = 0; change < 100; ++change) {
      const size_t host = random() % hosts_.size();
      const uint64_t group = 1 + random() % kGroups;
      ASSERT_EQ(hosts_[host]->RemoveGroup(raft::ClusterId{group}), absl::OkStatus());
      const size_t goal = commits + random() % 40;
      ASSERT_TRUE(Eventually([&] { return commits >= goal; }));
      ASSERT_EQ(Add(host, group), absl::OkStatus());
    }
  }
  for (const auto& [place, state] : states_) {
    const auto replica = Find(place.first, place.second);
    ASSERT_TRUE(Eventually([&] { return raft::AwaitReadable(*replica, absl::Seconds(1)).ok(); }));
    for (const std::string& request : acknowledged[place.second - 1])
      ASSERT_TRUE(state->Has(request)) << request;
  }
  EXPECT_EQ(failures_, 0);
}

}  // namespace

}  // namespace blixard::rpc
