#include "memory_optimization/interned_string.h"

#include <gtest/gtest.h>

#include <functional>
#include <sstream>

#include "memory_optimization/interned_constant.h"

namespace blixard::memory {
namespace {

constexpr InternedString kPrintedZone = kInterned<"north">;

TEST(InternedStringTest, PrintingConvertsBothOperands) {
  std::ostringstream out;
  std::ref(out) << std::cref(kPrintedZone);
  EXPECT_EQ(out.str(), "north");
  EXPECT_EQ(testing::PrintToString(kPrintedZone), "north");
}

}  // namespace
}  // namespace blixard::memory
