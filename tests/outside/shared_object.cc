// A shared object that uses the installed libraries; see shared_object_steps.sh.
#include <glog/logging.h>

#include <array>
#include <string>
#include <thread>

#include "memory_optimization/arc_cache.h"
#include "memory_optimization/object_pool.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/embedded_service.h"

// Too large for static TLS, so dlopen fails if any linked code uses the initial-exec model.
thread_local std::array<char, 1 << 16> large_thread_local;

namespace {

// The fast paths are inline, so they are compiled with the user's flags.
void UseMemory() {
  blixard::memory::ObjectPool<int, blixard::memory::KeepContent> pool("numbers", {.max_size = 1});
  blixard::memory::ArcCache<int, int> cache({.name = "squares", .max_entries = 10});
  const auto use = [&] {
    CHECK(pool.Acquire());
    CHECK(cache.GetOrCreate(3, [] { return 9; }).ok());
  };
  use();
  std::thread(use).join();
  CHECK_EQ(pool.Stats().hits, 1U);
}

void UseService(const std::string& directory, const std::string& address) {
  const blixard::raft::ReplicaId id{1};
  const auto service = blixard::rpc::EmbeddedService::Start(
      {.id = id, .peers = {{id, address}}, .data_directory = directory},
      [](const absl::Status& failure) { LOG(FATAL) << failure; });
  CHECK(service.ok()) << service.status();
  const auto client = blixard::rpc::PlacementClient::Create({.endpoints = {address}}).value();

  blixard::v1::RegisterNodeRequest node;
  node.set_name("a");
  node.mutable_capacity()->set_vcpu_milli(8000);
  node.mutable_capacity()->set_memory_mib(8192);
  CHECK_EQ(client->RegisterNode(node).status(), absl::OkStatus());
  blixard::v1::CreateVmRequest vm;
  vm.set_name("web-1");
  *vm.mutable_resources() = node.capacity();
  CHECK_EQ(client->CreateVm(vm).value().placement().node_name(), "a");
}

}  // namespace

extern "C" void UseBlixard(const char* directory, int port) {
  UseMemory();
  UseService(directory, "127.0.0.1:" + std::to_string(port));
}
