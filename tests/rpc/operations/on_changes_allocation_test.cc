#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "memory_optimization/allocation_tracker.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/reserved_port.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

// Each write waits for its callback, so the batches have the same size in every round.
TEST(OnChangesAllocationTest, CallbackThreadAllocatesNothingInSteadyState) {
  constexpr int kWarmUpChanges = 4;
  constexpr int kChanges = 20;
  std::optional<memory::AllocationTracker> tracker;
  std::optional<uint64_t> allocations;
  std::atomic<int> seen = 0;
  const auto on_changes = [&](EmbeddedService&, const CommittedChanges& committed) {
    for (const v1::Change& change : committed.changes) {
      if (change.kind() != v1::Change::VM && change.kind() != v1::Change::VM_GONE) continue;
      if (seen == kWarmUpChanges) tracker.emplace("on_changes");
      if (seen == kChanges - 1) allocations = tracker->Finish().allocations;
      ++seen;
    }
    if (allocations.has_value()) tracker.reset();
  };
  const VolatileDirectory directory;
  const ReservedPort port = ReservedPort::Take().value();
  const auto service = EmbeddedService::Start({.id = raft::ReplicaId{1},
                                               .peers = {{raft::ReplicaId{1}, port.address()}},
                                               .data_directory = directory.path(),
                                               .on_changes = on_changes,
                                               .reuse_port = true},
                                              nullptr)
                           .value();
  TextClient client(service->NewClient());
  ASSERT_TRUE(Eventually([&] { return client.Try<v1::PauseFencingRequest>("resume: true").ok(); }));
  client.Do<v1::RegisterNodeRequest>(
      "name: 'a-node-with-a-long-name' capacity { vcpu_milli: 1 memory_mib: 1 }");
  const std::string vm = "name: 'a-vm-with-a-long-name' tenant: 'a-tenant-with-a-long-name' ";
  for (int sent = 0; sent < kChanges; sent += 2) {
    client.Do<v1::CreateVmRequest>(vm + "resources { vcpu_milli: 1 memory_mib: 1 }");
    ASSERT_TRUE(Eventually([&] { return seen == sent + 1; }));
    client.Do<v1::DeleteVmRequest>(vm);
    ASSERT_TRUE(Eventually([&] { return seen == sent + 2; }));
  }
  EXPECT_EQ(allocations.value(), 0U);
}

}  // namespace
}  // namespace blixard::rpc
