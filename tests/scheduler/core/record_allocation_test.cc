#include <gtest/gtest.h>

#include <string>

#include "memory_optimization/expect_allocations.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

TEST(RecordAllocationTest, RestoringAndReadingAllocateNothingInSteadyState) {
  const std::string text = "more-than-fifteen-bytes";
  Scheduler scheduler;
  for (const char* node : {"a", "b"}) {
    ASSERT_TRUE(scheduler.AddNode({.name = node + text, .capacity = {64'000, 65'536}}).ok());
  }
  ASSERT_TRUE(scheduler.DefineGroup(text, {{.kind = GroupRuleKind::kApart}}).ok());
  Scheduler::VmRecord record = {
      .request = {.vm = {.resources = {1000, 1024}, .required = {{.key = text, .values = {text}}}},
                  .tenant = text,
                  .groups = {text},
                  .node = "a" + text,
                  .until = 5,
                  .id = 1,
                  .name = text,
                  .labels = {{text, text}}},
      .options = {.priority = 2, .is_preemptible = true, .cpu_features = {"aes", text}}};
  ASSERT_TRUE(scheduler.Restore(record).ok());  // keeps the tenant and the priority in use
  record.target_node = "b" + text;
  Scheduler::VmRecord read;
  const auto cycle = [&] {
    ++record.request.id;
    const PlacedVm vm = scheduler.Restore(record).value();
    EXPECT_TRUE(scheduler.GetRecord(vm, read).ok() && read == record);
    scheduler.Remove(vm);
  };
  for (int i = 0; i < 1000; ++i) cycle();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 1000; ++i) cycle());
}

}  // namespace
}  // namespace blixard::scheduler
