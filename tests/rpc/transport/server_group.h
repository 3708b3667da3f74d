// RaftServers on loopback, each with a counter in a database.
#ifndef BLIXARD_TESTS_RPC_TRANSPORT_SERVER_GROUP_H_
#define BLIXARD_TESTS_RPC_TRANSPORT_SERVER_GROUP_H_

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "raft/runtime/blocking_calls.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/raft_server.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {

class ServerGroupTest : public testing::Test {
 protected:
  using enum raft::MemberChangeType;
  using Ids = std::vector<uint64_t>;

  struct Machine {
    RaftServerOptions options;
    raft::CounterDatabase database;
    std::unique_ptr<raft::DurableCounter> state;
    std::unique_ptr<RaftServer> server;
  };

  ServerGroupTest() {
    std::vector<TcpSocket> held;  // so that the ports differ
    for (uint64_t id = 1; id <= 9; ++id) {
      addresses_[id] = held.emplace_back(TcpSocket::Listen("127.0.0.1:0").value()).LocalAddress();
      machines_[id].options = {.id = raft::ReplicaId{id},
                               .directory = absl::StrCat(directory_.path(), "/", id),
                               .config = {.tick = absl::Milliseconds(20), .checkpoints = true},
                               .disk = {.reserve_bytes = 0, .segment_bytes = 1 << 20},
                               .handover_timeout = absl::ZeroDuration()};
    }
  }

  static void Await(const std::function<bool()>& holds) {
    raft::ReplicaGroup::Await(holds, "a condition");
  }

  RaftServerOptions& options(uint64_t id) { return machines_.at(id).options; }
  raft::Replica& replica(uint64_t id) { return machines_.at(id).server->replica(); }
  raft::NodeStatus node(uint64_t id) { return replica(id).Status().node; }
  uint64_t count(uint64_t id) { return machines_.at(id).database.count(); }

  void Stop(uint64_t id) { machines_.at(id).server = nullptr; }
  void Start(uint64_t id, const Ids& peers = {1, 2, 3}) {
    CHECK_EQ(TryStart(id, peers), absl::OkStatus());
  }
  absl::Status TryStart(uint64_t id, const Ids& peers = {1, 2, 3}) {
    Stop(id);
    Machine& machine = machines_.at(id);
    machine.options.peers.clear();
    for (const uint64_t peer : peers)
      machine.options.peers[raft::ReplicaId{peer}] = addresses_.at(peer);
    machine.state = std::make_unique<raft::DurableCounter>(machine.database);
    auto server = RaftServer::Start(machine.options, *machine.state);
    if (server.ok()) machine.server = *std::move(server);
    return server.status();
  }
  void Join(uint64_t id, const Ids& peers) {
    options(id).join = true;
    Start(id, peers);
  }
  void LoseDisk(uint64_t id) {
    Stop(id);
    std::filesystem::remove_all(options(id).directory);
    machines_.at(id).database.rows = {};
  }

  // Retries the call at each of the replicas until it succeeds at one.
  void AtAny(const Ids& ids, const std::function<absl::Status(raft::Replica&)>& call) {
    Await([&] {
      return std::ranges::any_of(ids, [&](uint64_t id) { return call(replica(id)).ok(); });
    });
  }
  void Write(const Ids& ids) {
    AtAny(ids, [](raft::Replica& at) { return raft::ProposeAndWait(at, "x").status(); });
  }
  void Change(const Ids& ids, raft::MemberChangeType type, uint64_t id) {
    AtAny(ids, [&](raft::Replica& at) {
      return raft::ChangeMembersAndWait(
          at, {.changes = {{type, raft::ReplicaId{id}, addresses_.at(id)}}});
    });
  }
  void Lead(uint64_t id) {
    AtAny({id}, [](raft::Replica& at) { return raft::TakeLeadershipAndWait(at); });
  }
  // Starts replicas 1 to 3, and waits until each has the group's identity.
  void Found() {
    for (const uint64_t id : {1, 2, 3}) Start(id);
    Write({1, 2, 3});
    for (const uint64_t id : {1, 2, 3})
      Await([&] { return node(id).configuration.identity != raft::kNoIdentity; });
  }

  const VolatileDirectory directory_;
  std::map<uint64_t, std::string> addresses_;
  std::map<uint64_t, Machine> machines_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_TRANSPORT_SERVER_GROUP_H_
