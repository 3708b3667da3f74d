#include <gtest/gtest.h>

#include <string>

#include "absl/status/status.h"
#include "memory_optimization/expect_allocations.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/vm_config.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::scheduler {
namespace {

TEST(CodecAllocationTest, AReusedValueAndBufferAllocateNothing) {
  ForEachSample([]<class Value>(const Value& sample) {
    std::string bytes;
    Value value{};
    const auto copy = [&] {
      bytes.clear();
      EXPECT_TRUE(Encode(sample, bytes).ok() && DecodeAll(bytes, value).ok() && value == sample);
    };
    copy();
    EXPECT_ALLOCATIONS(0, copy());
  });
}

TEST(CodecAllocationTest, ReplicatingAPlacementAllocatesNothingInSteadyState) {
  Scheduler leader;
  ASSERT_TRUE(leader.AddNode({.name = "node-with-a-long-name", .capacity = {64'000, 65'536}}).ok());
  Scheduler replica;
  ASSERT_EQ(DecodeAll(Encoded(leader), replica), absl::OkStatus());
  const VmConfig config = {.name = "vm-with-a-long-name", .resources = {1000, 1024}};
  Scheduler::VmRecord record;
  std::string entry;
  uint64_t id = 0;
  const auto replicate = [&] {
    const PlacedVm chosen = leader.PlaceConfig(config, {.id = ++id}).value();
    entry.clear();
    EXPECT_TRUE(leader.GetRecord(chosen, record).ok() && Encode(record, entry).ok());
    leader.Remove(chosen);
    for (Scheduler* scheduler : {&leader, &replica}) {
      EXPECT_TRUE(DecodeAll(entry, record).ok());
      scheduler->Remove(scheduler->Restore(record).value());
    }
  };
  for (int i = 0; i < 5000; ++i) replicate();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 1000; ++i) replicate());
}

}  // namespace
}  // namespace blixard::scheduler
