#include "agent/disk_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace blixard::agent {
namespace {

TEST(DiskReportTest, RoundsUpAndIgnoresUnknownKeys) {
  EXPECT_EQ(ParseDiskReport("").value(), DiskReport{});
  EXPECT_EQ(ParseDiskReport("size_bytes=1073741824").value().size_gib, 1U);
  EXPECT_EQ(
      ParseDiskReport("size_bytes = 1073741825\r\n\nnew=1\nlocation=a=b\nlocal=false").value(),
      (DiskReport{.size_gib = 2, .location = "a=b", .is_local = false}));
}

TEST(DiskReportTest, NamesAMalformedLine) {
  for (const std::string line : {"size_bytes=", "size_bytes=-1", "size_bytes=3G",
                                 "size_bytes=1125899906842625", "local=yes", "20"}) {
    EXPECT_THAT(ParseDiskReport("local=true\n" + line).status().ToString(),
                testing::HasSubstr("line 2"))
        << line;
  }
  EXPECT_TRUE(ParseDiskReport(std::string(4096, '\n')).ok());
  EXPECT_FALSE(ParseDiskReport(std::string(4097, '\n')).ok());
}

TEST(DiskReportTest, FileCountsOnlyAfterSuccessAndIsRemoved) {
  for (const absl::Status& result : {absl::OkStatus(), absl::AbortedError("failed")}) {
    std::string file;
    const auto report = CollectDiskReport([&](const std::string& path) {
      file = path;
      std::ofstream(path) << "local=true\n";
      return result;
    });
    EXPECT_EQ(report.status(), result);
    EXPECT_EQ(report.value_or(DiskReport{}).is_local.has_value(), result.ok());
    EXPECT_FALSE(std::filesystem::exists(file));
  }
}

}  // namespace
}  // namespace blixard::agent
