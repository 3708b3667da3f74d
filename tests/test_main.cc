// The main function of a directory's test program. It adds one flag to GoogleTest's:
// --test_file=NAME runs only the tests that NAME defines, of those that --gtest_filter selects.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace {

std::vector<const testing::TestInfo*> AllTests() {
  std::vector<const testing::TestInfo*> tests;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) tests.push_back(suite.GetTestInfo(j));
  }
  return tests;
}

// Narrows GoogleTest's filter to the tests of `file`. Returns an error message, or "" on success.
std::string SelectFile(absl::string_view file) {
  std::vector<std::string> selected;
  std::vector<std::string> others;
  for (const testing::TestInfo* test : AllTests()) {
    const std::string name = absl::StrCat(test->test_suite_name(), ".", test->name());
    const std::string path = absl::StrCat("/", test->file());
    // Only *_test.cc files have targets, so no target would run this test.
    if (!absl::EndsWith(path, "_test.cc")) {
      return absl::StrCat(name, " is defined in ", test->file(), "; move it to a *_test.cc file");
    }
    (absl::EndsWith(path, absl::StrCat("/", file)) ? selected : others).push_back(name);
  }
  if (selected.empty()) return absl::StrCat("no test of this program is defined in ", file);

  // A filter is POSITIVE[-NEGATIVE], and cannot intersect two lists of positive patterns.
  const std::string filter = GTEST_FLAG_GET(filter);
  GTEST_FLAG_SET(filter, filter == "*"
                             ? absl::StrJoin(selected, ":")
                             : absl::StrCat(filter, absl::StrContains(filter, '-') ? ":" : "-",
                                            absl::StrJoin(others, ":")));
  return "";
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  for (int i = 1; i < argc; ++i) {
    absl::string_view argument = argv[i];
    if (!absl::ConsumePrefix(&argument, "--test_file=")) continue;
    if (const std::string error = SelectFile(argument); !error.empty()) {
      std::cerr << error << "\n";
      return 2;
    }
  }
  return RUN_ALL_TESTS();
}
