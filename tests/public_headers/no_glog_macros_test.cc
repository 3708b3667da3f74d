// With BLIXARD_NO_GLOG_MACROS, no public header defines or uses LOG and CHECK.
// Bazel generates the list of headers; tools/lint does not have it.
#if __has_include("tests/public_headers/all_headers.inc")

#include <gmock/gmock.h>

// The program's own macros. A header that used one like glog's would not compile.
#define LOG(severity) "own " #severity
#define CHECK(condition, message) "own " message

#include "tests/public_headers/all_headers.inc"

#if defined(CHECK_EQ) || defined(DCHECK) || defined(VLOG) || defined(RAW_LOG)
#error "a public header includes glog; use memory_optimization/logging/check.h"
#endif

namespace blixard {
namespace {

TEST(NoGlogMacrosTest, ProgramKeepsItsOwnMacros) {
  EXPECT_STREQ(LOG(INFO), "own INFO");
  EXPECT_STREQ(CHECK(false, "check"), "own check");
}

}  // namespace
}  // namespace blixard

#endif
