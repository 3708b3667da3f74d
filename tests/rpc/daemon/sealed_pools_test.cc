// A program warms what docs/memory_guide.md lists, and seals the registry. Neither its replicas nor
// its embedded service may then abort, also after a trim.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/pool_registry.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/transport/raft_server.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

class SealedPoolsTest : public ::testing::Test {
 protected:
  struct Echo final : raft::StringStateMachine {
    std::string CarryOut(absl::string_view request) override { return std::string(request); }
    std::string Save() override { return "state"; }
    absl::Status Load(absl::string_view /*state*/) override { return absl::OkStatus(); }
  };

  static void SetUpTestSuite() {
    ASSERT_EQ(raft::SetProposalPoolMinSize(1024), absl::OkStatus());
    ASSERT_EQ(raft::SetMessagePoolMinSize(4096), absl::OkStatus());
    std::vector<memory::Buffer> held;
    for (size_t bytes = memory::BufferPool::kMinBlockBytes; bytes <= 1 << 20; bytes *= 2) {
      const int count = bytes <= 4096 ? 2000 : 16;
      for (int i = 0; i < count; ++i) {
        held.push_back(memory::BufferPool::Default().Acquire(bytes).value());
      }
    }
    memory::PoolRegistry::Global().Seal();
  }
  static void TearDownTestSuite() { memory::PoolRegistry::Global().Seal(false); }

  static void CallFromThreadsAndTrim(const std::function<void(const std::string& name)>& call) {
    std::vector<std::jthread> threads;
    threads.reserve(4);
    for (int thread = 0; thread < 4; ++thread) {
      threads.emplace_back([&call, thread] {
        for (int i = 0; i < 20; ++i) {
          call(absl::StrCat("t", thread, "-", i));
          memory::PoolRegistry::Global().TrimIdle();
        }
      });
    }
  }

  static void CreateAndGetVm(PlacementClient& client, const std::string& name) {
    v1::CreateVmRequest create;
    create.set_name(name);
    create.mutable_resources()->set_vcpu_milli(10);
    create.mutable_resources()->set_memory_mib(10);
    std::promise<absl::Status> created;
    client.CreateVm(create, [&created](const auto& result) { created.set_value(result.status()); });
    EXPECT_EQ(created.get_future().get(), absl::OkStatus());
    v1::GetVmRequest get;
    get.set_name(name);
    EXPECT_EQ(client.GetVm(get).status(), absl::OkStatus());
  }

  const VolatileDirectory directory_;
};

TEST_F(SealedPoolsTest, ReplicasServeBlockingCalls) {
  std::vector<ReservedPort> ports;
  std::map<raft::ReplicaId, std::string> peers;
  for (const uint64_t id : {1, 2, 3}) {
    peers[raft::ReplicaId{id}] = ports.emplace_back(*ReservedPort::Take()).address();
  }
  ports.clear();
  std::map<raft::ReplicaId, Echo> states;
  std::vector<std::unique_ptr<RaftServer>> servers;
  for (const auto& [id, address] : peers) {
    RaftServerOptions options = {.id = id,
                                 .peers = peers,
                                 .directory = absl::StrCat(directory_.path(), "/", address),
                                 .disk = {.reserve_bytes = 0, .segment_bytes = 1 << 20}};
    options.config.snapshot_entries = 25;
    servers.push_back(RaftServer::Start(options, states[id]).value());
  }
  raft::Replica& replica = servers[0]->replica();
  CallFromThreadsAndTrim([&](const std::string& request) {
    // A busy machine may hold an election at any time.
    while (!raft::ProposeAndWait(replica, request).ok()) {
      ASSERT_EQ(raft::TakeLeadershipAndWait(replica, absl::Minutes(1)), absl::OkStatus());
    }
    while (!raft::AwaitReadable(servers[1]->replica()).ok()) std::this_thread::yield();
  });
  EXPECT_EQ(raft::TakeLeadershipAndWait(servers[2]->replica(), absl::Minutes(1)), absl::OkStatus());
}

TEST_F(SealedPoolsTest, TheEmbeddedServiceServesBothClientsAndRestarts) {
  const std::string address = ReservedPort::Take()->address();
  EmbeddedServiceOptions options = {.id = raft::ReplicaId{1},
                                    .peers = {{raft::ReplicaId{1}, address}},
                                    .data_directory = directory_.path() + "/data"};
  options.snapshot_entries = 25;
  for (const std::string start : {"first", "second"}) {
    const auto service = EmbeddedService::Start(options, nullptr).value();
    const auto local = service->NewClient();
    const auto remote = PlacementClient::Create({.endpoints = {address}}).value();
    v1::RegisterNodeRequest node;
    node.set_name(start);
    node.mutable_capacity()->set_vcpu_milli(8000);
    node.mutable_capacity()->set_memory_mib(8192);
    ASSERT_EQ(remote->RegisterNode(node).status(), absl::OkStatus());
    CallFromThreadsAndTrim([&](const std::string& name) {
      CreateAndGetVm(*local, absl::StrCat(start, "-local-", name));
      CreateAndGetVm(*remote, absl::StrCat(start, "-remote-", name));
    });
  }
}

}  // namespace
}  // namespace blixard::rpc
