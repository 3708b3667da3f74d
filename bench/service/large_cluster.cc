#include "bench/service/large_cluster.h"

#include <glog/logging.h>

#include <atomic>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/operations_client.h"

namespace blixard::bench {
namespace {

constexpr int kClients = 64;
constexpr int kBatch = 1000;

void InParallel(int count, absl::FunctionRef<void(int)> run) {
  std::atomic<int> next = 0;
  std::vector<std::jthread> threads;
  threads.reserve(kClients);
  for (int i = 0; i < kClients; ++i) {
    threads.emplace_back([&] {
      for (int index = next++; index < count; index = next++) run(index);
    });
  }
}

void SetSize(uint64_t number, v1::Resources& size) {
  size.set_vcpu_milli(1000U << number % 5);
  size.set_memory_mib(size.vcpu_milli() / 1000 * (2048U << number % 3));
}

v1::RegisterNodeRequest NumberedNode(int number) {
  v1::RegisterNodeRequest node;
  node.set_name(absl::StrCat("node-", number));
  node.mutable_capacity()->set_vcpu_milli(48'000);
  node.mutable_capacity()->set_memory_mib(768 << 10);
  auto& labels = *node.mutable_traits()->mutable_labels();
  labels["hostname"] = node.name();
  labels["rack"] = absl::StrCat("rack-", number / 40);
  labels["zone"] = absl::StrCat("zone-", number / 40 % 4);
  return node;
}

v1::PlaceVmsRequest NumberedBatch(int first) {
  v1::PlaceVmsRequest batch;
  for (int number = first; number < first + kBatch; ++number) {
    v1::NewVm& vm = *batch.add_vms();
    vm.set_name(absl::StrCat("resident-", number));
    SetSize(number, *vm.mutable_resources());
  }
  return batch;
}

}  // namespace

LargeCluster::LargeCluster(const std::string& program, const std::string& directory, int nodes)
    : cluster_(rpc::DevCluster::Start(
                   {.data_directory = directory, .program = program, .has_http = true}, nullptr)
                   .value()) {
  std::vector<std::string> endpoints;
  for (const auto& member : cluster_->members()) endpoints.push_back(member.address);
  client_ = rpc::PlacementClient::Create({.endpoints = endpoints}).value();
  // The first write waits for the feature level.
  CHECK(rpc::OperationsClient(*client_).Ask(v1::UpdateSettingsRequest()).ok());
  CHECK(rpc::MembershipClient(endpoints, absl::Seconds(30)).Transfer(1).ok());
  InParallel(nodes, [&](int number) { CHECK(client_->Ask(NumberedNode(number)).ok()); });
  for (int first = 0; first < 2 * nodes; first += kBatch) {
    CHECK(client_->Ask(NumberedBatch(first)).ok());
  }
}

void LargeCluster::AddPendingVms(int count) {
  rpc::OperationsClient operations(*client_);
  InParallel(count, [&](int number) {
    v1::SubmitVmsRequest request;
    request.set_wait(true);
    request.set_tenant(absl::StrCat("tenant-", number % 100));
    v1::NewVm& vm = *request.add_vms();
    vm.set_name(absl::StrCat("pending-", number));
    vm.mutable_resources()->set_vcpu_milli(49'000 + 1000 * (number / 100 % 100));
    vm.mutable_resources()->set_memory_mib(65'536);
    const auto response = operations.Ask(request);
    CHECK(response.ok()) << response.status();
    CHECK(response->has_operation());
  });
}

double LargeCluster::MeasurePlacements(std::chrono::milliseconds time) {
  return RunLoad(kClients, time).calls_per_second;
}

void LargeCluster::PlaceAndDelete(uint64_t number, UnaryLoad::Ended ended) {
  v1::CreateVmRequest vm;
  vm.set_name(absl::StrCat("vm-", number));
  SetSize(number, *vm.mutable_resources());
  v1::DeleteVmRequest deletion;
  deletion.set_name(vm.name());
  client_->CreateVm(std::move(vm), [this, deletion, ended = std::move(ended)](const auto& created) {
    CHECK(created.ok() && created->has_placement()) << created.status();
    client_->DeleteVm(deletion, [ended](const auto& deleted) {
      CHECK(deleted.ok()) << deleted.status();
      ended(grpc::Status::OK);
    });
  });
}

}  // namespace blixard::bench
