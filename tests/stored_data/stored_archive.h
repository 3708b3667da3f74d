// The archives in releases/*/libraries. A test names a kind of archive, and runs once for each
// release that has it:
//
//   class StoredLevelsTest : public StoredArchiveTest {};
//   TEST_P(StoredLevelsTest, Opens) { ... }
//   INSTANTIATE_TEST_SUITE_P(Releases, StoredLevelsTest, ArchivesOf("levels"), ReleaseName);
#ifndef BLIXARD_TESTS_STORED_DATA_STORED_ARCHIVE_H_
#define BLIXARD_TESTS_STORED_DATA_STORED_ARCHIVE_H_

#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/raft/storage/volatile_directory.h"

namespace blixard::stored_data {

// Returns the absolute path of every archive, sorted.
std::vector<std::filesystem::path> ListArchives();

// GoogleTest fails a suite for which this finds no archive.
testing::internal::ParamGenerator<std::filesystem::path> ArchivesOf(const std::string& kind);
std::string ReleaseName(const testing::TestParamInfo<std::filesystem::path>& info);

// Returns "" for a missing file.
std::string ReadWholeFile(const std::filesystem::path& path);

// Unpacks the archive into a temporary directory, which is the working directory during the test.
// The stored catalogs need that: they record their groups' directories below /proc/self/cwd.
class StoredArchiveTest : public testing::TestWithParam<std::filesystem::path> {
 protected:
  void SetUp() override;
  void TearDown() override;

 private:
  const std::filesystem::path former_directory_ = std::filesystem::current_path();
  VolatileDirectory directory_;
};

}  // namespace blixard::stored_data

#endif  // BLIXARD_TESTS_STORED_DATA_STORED_ARCHIVE_H_
