// PlaceVms over a real socket.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

class BatchStreamTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto cluster = DevCluster::Start({.replicas = 1, .data_directory = directory_.path()}, nullptr);
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
    const std::string address = cluster_->members().front().address;
    client_ = *PlacementClient::Create({.endpoints = {address}});
    stub_ =
        v1::Placement::NewStub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
    v1::RegisterNodeRequest node;
    node.set_name("n1");
    node.mutable_capacity()->set_vcpu_milli(1'000'000);
    node.mutable_capacity()->set_memory_mib(1'000'000);
    (*node.mutable_traits()->mutable_labels())["zone"] = "a";
    ASSERT_TRUE(client_->RegisterNode(node).ok());
  }

  v1::PlaceVmsRequest Batch(uint64_t sequence, int vms) const {
    v1::PlaceVmsRequest batch;
    batch.mutable_request_id()->set_client_id(7);
    batch.mutable_request_id()->set_sequence(sequence);
    batch.mutable_like()->mutable_resources()->set_vcpu_milli(100);
    batch.mutable_like()->mutable_resources()->set_memory_mib(100);
    for (int i = 0; i < vms; ++i) batch.add_vms()->set_name(absl::StrCat("vm-", sequence, "-", i));
    return batch;
  }

  VolatileDirectory directory_;
  std::unique_ptr<DevCluster> cluster_;
  std::unique_ptr<PlacementClient> client_;
  std::unique_ptr<v1::Placement::Stub> stub_;
};

// More batches than are under way at once, none of which is read before all are written.
TEST_F(BatchStreamTest, AnswersComeInTheOrderOfTheBatches) {
  constexpr uint64_t kBatches = 40;
  grpc::ClientContext context;
  const auto stream = stub_->PlaceVms(&context);
  for (uint64_t i = 1; i <= kBatches; ++i) ASSERT_TRUE(stream->Write(Batch(i, 20)));
  stream->WritesDone();
  v1::PlaceVmsResponse response;
  uint64_t last_id = 0;
  for (uint64_t i = 1; i <= kBatches; ++i) {
    ASSERT_TRUE(stream->Read(&response));
    ASSERT_EQ(response.sequence(), i);
    ASSERT_EQ(response.results_size(), 20);
    for (const v1::VmResult& vm : response.results()) {
      EXPECT_EQ(vm.outcome(), v1::VM_OUTCOME_PLACED);
      EXPECT_GT(vm.vm_id(), last_id) << "batches keep their order";
      last_id = vm.vm_id();
    }
  }
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(BatchStreamTest, AnErrorEndsTheStreamBehindTheAnswersBeforeIt) {
  grpc::ClientContext context;
  const auto stream = stub_->PlaceVms(&context);
  v1::PlaceVmsRequest bad = Batch(2, 3);
  bad.mutable_vms(1)->set_name("a b");
  stream->Write(Batch(1, 3));
  stream->Write(bad);
  stream->Write(Batch(3, 3));
  v1::PlaceVmsResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.sequence(), 1u);
  EXPECT_FALSE(stream->Read(&response));
  const grpc::Status status = stream->Finish();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(status.error_message().substr(0, 17), "vms[1].name: want");
  // Its id stands for nothing, so it can be used for the batch as it was meant.
  grpc::ClientContext again;
  const auto second = stub_->PlaceVms(&again);
  second->Write(Batch(2, 3));
  ASSERT_TRUE(second->Read(&response));
  EXPECT_EQ(response.results(1).outcome(), v1::VM_OUTCOME_PLACED);
  second->WritesDone();
  EXPECT_TRUE(second->Finish().ok());
}

TEST_F(BatchStreamTest, ABatchThatIsSentAgainIsExecutedOnce) {
  v1::PlaceVmsResponse first, second;
  for (v1::PlaceVmsResponse* const response : {&first, &second}) {
    grpc::ClientContext context;
    const auto stream = stub_->PlaceVms(&context);
    stream->Write(Batch(1, 100));
    ASSERT_TRUE(stream->Read(response));
    stream->WritesDone();
    EXPECT_TRUE(stream->Finish().ok());
  }
  EXPECT_EQ(first.SerializeAsString(), second.SerializeAsString());
}

// Whoever goes away, or says nothing more, does not hold the replica up when it stops.
TEST_F(BatchStreamTest, AReplicaStopsBesideOpenStreams) {
  grpc::ClientContext gone, idle;
  const auto left = stub_->PlaceVms(&gone);
  for (uint64_t i = 1; i <= 20; ++i) left->Write(Batch(i, 100));
  gone.TryCancel();
  EXPECT_EQ(left->Finish().error_code(), grpc::StatusCode::CANCELLED);
  const auto open = stub_->PlaceVms(&idle);
  open->Write(Batch(50, 1));
  v1::PlaceVmsResponse response;
  ASSERT_TRUE(open->Read(&response));
  const absl::Time begin = absl::Now();
  cluster_->Stop();
  EXPECT_LT(absl::Now() - begin, absl::Seconds(30));
  EXPECT_FALSE(open->Finish().ok());
}

TEST_F(BatchStreamTest, TheLargestBatchFits) {
  v1::PlaceVmsRequest batch = Batch(1, 1000);
  for (int i = 0; i < 1000; ++i) {
    batch.mutable_vms(i)->set_name(absl::StrCat(std::string(59, 'x'), 1000 + i));
    batch.mutable_vms(i)->set_node("n1");
  }
  const absl::StatusOr<v1::PlaceVmsResponse> placed = client_->Ask(batch);
  ASSERT_TRUE(placed.ok()) << placed.status();
  for (const v1::VmResult& vm : placed->results()) EXPECT_EQ(vm.outcome(), v1::VM_OUTCOME_PLACED);
  batch.add_vms()->set_name("one-more");
  EXPECT_EQ(client_->Ask(batch).status().message(), "vms: want 1 to 1000, got 1001");
}

}  // namespace
}  // namespace blixard::rpc
