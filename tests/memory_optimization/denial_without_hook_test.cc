// DenyAllocations in a program that does not link the allocation hook.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include <string>

#include "memory_optimization/allocation_denial.h"
#include "memory_optimization/allocation_switch.h"

namespace blixard::memory {
namespace {

bool HasSanitizerRuntime() {
  return dlsym(RTLD_DEFAULT, "__sanitizer_print_stack_trace") != nullptr;
}

TEST(DenialWithoutHookDeathTest, AbortsAndNamesTheCureExceptUnderASanitizer) {
  if (AllocationHookLinked()) GTEST_SKIP() << "this build links the hook into every program";
  using enum DenyAllocations::OnAllocation;
  for (const auto on_allocation : {kAbort, kReport}) {
    if (HasSanitizerRuntime()) {
      const DenyAllocations denial("hot path", on_allocation);
      const std::string text(1000, 'x');
      EXPECT_EQ(denial.denied(), 0U);
    } else {
      EXPECT_DEATH(DenyAllocations("hot path", on_allocation),
                   "in \"hot path\": the allocation hook is not linked.*:allocation_hook");
    }
  }
}

}  // namespace
}  // namespace blixard::memory
