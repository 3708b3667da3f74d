#include "tests/stored_data/stored_archive.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

namespace blixard::stored_data {
namespace {

// Otherwise an archive with a misspelled or new kind would be ignored.
TEST(StoredArchivesTest, SomeTestOpensEachArchive) {
  std::vector<std::string> parameters;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      if (const char* value = suite.GetTestInfo(j)->value_param()) parameters.emplace_back(value);
    }
  }
  ASSERT_FALSE(ListArchives().empty());
  for (const std::filesystem::path& archive : ListArchives()) {
    EXPECT_THAT(parameters, testing::Contains(testing::PrintToString(archive)));
  }
}

}  // namespace
}  // namespace blixard::stored_data
