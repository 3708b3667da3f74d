#include "rpc/daemon/embedded_service.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/reserved_port.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

scheduler::CustomScore Prefer(const std::string& name) {
  return [name](const scheduler::Fleet& fleet, scheduler::NodeId node, const scheduler::VmSpec&) {
    return fleet.name(node) == name ? 0.0F : 100.0F;
  };
}

class EmbeddedServiceTest : public ::testing::Test {
 protected:
  void Restart(const scheduler::CustomScore& score) {
    service_.reset();
    options_.scores = {score};
    service_ = EmbeddedService::Start(options_, nullptr).value();
    client_ = PlacementClient::Create({.endpoints = {address_}}).value();
  }

  void Register(const std::string& name) {
    v1::RegisterNodeRequest request;
    request.set_name(name);
    request.mutable_capacity()->set_vcpu_milli(8000);
    request.mutable_capacity()->set_memory_mib(8192);
    ASSERT_TRUE(client_->RegisterNode(request).ok());
  }

  std::string Place(const std::string& name) {
    v1::CreateVmRequest request;
    request.set_name(name);
    request.mutable_resources()->set_vcpu_milli(1000);
    request.mutable_resources()->set_memory_mib(1024);
    EXPECT_TRUE(client_->CreateVm(request).ok());
    return NodeOf(name);
  }

  std::string NodeOf(const std::string& vm) {
    v1::GetVmRequest request;
    request.set_name(vm);
    return client_->GetVm(request).value().vm().node_name();
  }

  absl::Status StartStatus() const { return EmbeddedService::Start(options_, nullptr).status(); }

  const VolatileDirectory directory_;
  const std::string address_ = ReservedPort::Take()->address();
  EmbeddedServiceOptions options_ = {.id = raft::ReplicaId{1},
                                     .peers = {{raft::ReplicaId{1}, address_}},
                                     .data_directory = directory_.path() + "/data"};
  std::unique_ptr<EmbeddedService> service_;
  std::unique_ptr<PlacementClient> client_;
};

TEST_F(EmbeddedServiceTest, CustomScoreDecidesNewPlacementsButNotReplay) {
  Restart(Prefer("c"));
  for (const char* name : {"a", "b", "c", "d"}) Register(name);
  EXPECT_TRUE(service_->HasLeader());
  EXPECT_EQ(Place("first"), "c");
  Restart(Prefer("b"));
  EXPECT_EQ(Place("second"), "b");
  EXPECT_EQ(NodeOf("first"), "c");
}

TEST_F(EmbeddedServiceTest, PlaintextBeyondLoopbackNeedsATrustedNetwork) {
  options_.data_directory = "/proc/none";  // so that nothing ever listens
  for (std::string* const listener : {&options_.listen, &options_.raft_listen, &options_.http}) {
    *listener = "0.0.0.0:1";
    options_.trusted_network = false;
    EXPECT_TRUE(absl::StartsWith(StartStatus().message(), "tls: required")) << StartStatus();
    options_.trusted_network = true;
    EXPECT_EQ(options_.Validate(), absl::OkStatus());
    listener->clear();
  }
}

TEST_F(EmbeddedServiceTest, RejectsInvalidOptions) {
  options_.scores = {nullptr};
  EXPECT_EQ(StartStatus(), absl::InvalidArgumentError("scores[0] is null"));
  options_.data_directory.clear();
  EXPECT_EQ(StartStatus(), absl::InvalidArgumentError("data_directory is required"));
  options_.id = raft::ReplicaId{2};
  EXPECT_EQ(StartStatus(),
            absl::InvalidArgumentError("peers must list every replica, including this one (id 2)"));
}

}  // namespace
}  // namespace blixard::rpc
