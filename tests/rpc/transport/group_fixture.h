// MultiRaft processes on loopback, each with a catalog.
#ifndef BLIXARD_TESTS_RPC_TRANSPORT_GROUP_FIXTURE_H_
#define BLIXARD_TESTS_RPC_TRANSPORT_GROUP_FIXTURE_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/runtime/blocking_calls.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/multi_raft.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {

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

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_TRANSPORT_GROUP_FIXTURE_H_
