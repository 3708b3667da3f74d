// The constants of intern.h.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "memory_optimization/intern.h"
#include "memory_optimization/interned_string.h"
#include "memory_optimization/string_pool.h"

namespace blixard::memory {
namespace {

const std::string running_before_main(vm_status::kRunning.view());

TEST(VmStatusTest, AreDistinctTextsValidBeforeMain) {
  EXPECT_EQ(running_before_main, "running");
  std::set<std::string> texts;
  for (const InternedString status : vm_status::kAll) texts.emplace(status.view());
  EXPECT_EQ(texts.size(), vm_status::kAll.size());
}

TEST(VmStatusTest, AreWhatAPoolThatKnowsThemAnswers) {
  StringPool pool;
  ASSERT_TRUE(pool.Adopt(vm_status::kAll).ok());
  EXPECT_EQ(pool.Intern("running").value(), vm_status::kRunning);
  EXPECT_NE(pool.Intern("stopped").value(), vm_status::kRunning);
  EXPECT_EQ(pool.Find("failed"), vm_status::kFailed);
  EXPECT_FALSE(pool.Find("paused").has_value());
}

TEST(VmStatusTest, AreWhatInternReturnsWithoutAdopt) {
  for (const InternedString status : vm_status::kAll)
    EXPECT_EQ(Intern(std::string(status.view())).value(), status);
  EXPECT_EQ(Intern("paused").value(), Intern("paused").value());
}

}  // namespace
}  // namespace blixard::memory
