#include <gtest/gtest.h>

#include <vector>

#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

TEST(VmOptionsTest, EveryFieldIsCompared) {
  const std::vector<Scheduler::VmOptions> all = {{},
                                                 {.priority = 1},
                                                 {.is_preemptible = true},
                                                 {.is_pinned = true},
                                                 {.eviction = EvictionStrategy::kStop},
                                                 {.is_stopped = true},
                                                 {.can_migrate_live = false},
                                                 {.cpu_features = {"avx2"}},
                                                 {.disks_moved = true}};
  for (const Scheduler::VmOptions& left : all) {
    for (const Scheduler::VmOptions& right : all) {
      EXPECT_EQ(left == right, &left == &right);
      EXPECT_EQ(Scheduler::VmRecord{.options = left} == Scheduler::VmRecord{.options = right},
                &left == &right);
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
