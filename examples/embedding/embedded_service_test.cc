// A cluster daemon that runs the placement service in its own process, with its own score.
#include "rpc/daemon/embedded_service.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "absl/status/status.h"
#include "free_address.h"
#include "rpc/client/placement_client.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/core/fleet.h"

namespace {

namespace rpc = blixard::rpc;
namespace scheduler = blixard::scheduler;
namespace v1 = blixard::v1;

// Lower is better.
float PreferSolar(const scheduler::Fleet& fleet, scheduler::NodeId node, const scheduler::VmSpec&) {
  return fleet.name(node) == "solar" ? 0 : 100;
}

TEST(EmbeddingServiceTest, PlacesVmsByTheDaemonsScore) {
  const std::string address = FreeAddress();
  const blixard::raft::ReplicaId id{1};
  const auto service =
      rpc::EmbeddedService::Start({.id = id,
                                   .peers = {{id, address}},
                                   .data_directory = ::testing::TempDir() + "/service-" + address,
                                   .scores = {PreferSolar}},
                                  [](const absl::Status&) { std::abort(); });
  ASSERT_TRUE(service.ok()) << service.status();
  const auto client = rpc::PlacementClient::Create({.endpoints = {address}});
  ASSERT_TRUE(client.ok()) << client.status();

  for (const char* name : {"coal", "solar", "gas"}) {
    v1::RegisterNodeRequest node;
    node.set_name(name);
    node.mutable_capacity()->set_vcpu_milli(8'000);
    node.mutable_capacity()->set_memory_mib(16'384);
    ASSERT_TRUE((*client)->RegisterNode(node).ok());
  }
  v1::CreateVmRequest vm;
  vm.set_name("web-1");
  vm.mutable_resources()->set_vcpu_milli(2'000);
  vm.mutable_resources()->set_memory_mib(4'096);
  const auto placed = (*client)->CreateVm(vm);
  ASSERT_TRUE(placed.ok()) << placed.status();
  EXPECT_EQ(placed->placement().node_name(), "solar");
}

}  // namespace
