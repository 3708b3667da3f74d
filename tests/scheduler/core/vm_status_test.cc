#include "scheduler/core/vm_status.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "memory_optimization/intern.h"
#include "memory_optimization/interned_string.h"
#include "memory_optimization/string_pool.h"

namespace blixard::scheduler {
namespace {

const std::string running_before_main(vm_status::kRunning.view());

TEST(VmStatusTest, AreDistinctTextsValidBeforeMain) {
  EXPECT_EQ(running_before_main, "running");
  std::set<std::string> texts;
  for (const memory::InternedString status : vm_status::kAll) texts.emplace(status.view());
  EXPECT_EQ(texts.size(), vm_status::kAll.size());
}

TEST(VmStatusTest, AreWhatAPoolThatKnowsThemAnswers) {
  memory::StringPool pool;
  ASSERT_TRUE(pool.Adopt(vm_status::kAll).ok());
  EXPECT_EQ(pool.Intern("running").value(), vm_status::kRunning);
  EXPECT_NE(pool.Intern("stopped").value(), vm_status::kRunning);
  EXPECT_EQ(pool.Find("failed"), vm_status::kFailed);
  EXPECT_FALSE(pool.Find("paused").has_value());
}

TEST(VmStatusTest, AreWhatInternReturnsWithoutAdopt) {
  for (const memory::InternedString status : vm_status::kAll)
    EXPECT_EQ(memory::Intern(std::string(status.view())).value(), status);
  EXPECT_EQ(memory::Intern("paused").value(), memory::Intern("paused").value());
}

}  // namespace
}  // namespace blixard::scheduler

namespace uses_both_libraries {

using namespace blixard::memory;
using namespace blixard::scheduler;

TEST(VmStatusTest, NameIsUnambiguous) { EXPECT_EQ(vm_status::kRunning.view(), "running"); }

}  // namespace uses_both_libraries
