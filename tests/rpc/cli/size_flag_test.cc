#include "rpc/cli/size_flag.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "rpc/parsing/amount.h"

namespace blixard::rpc {
namespace {

using testing::HasSubstr;
using traces::kGib;
using traces::kMib;

// What --memory and --disk are, in GiB, with one of them given; or what is wrong.
struct Read {
  double memory_gib = 0;
  uint32_t disk_gib = 0;
  std::string error = {};
};

Read ReadFlag(const std::string& flag, const std::string& size) {
  Read read;
  CLI::App app;
  TakeSizes(app.add_option("--memory", read.memory_gib),
            {.unit_bytes = kMib, .most_bytes = 2048 * kGib});
  TakeSizes(app.add_option("--disk", read.disk_gib),
            {.unit_bytes = kGib, .most_bytes = 2048 * kGib});
  try {
    app.parse(std::vector<std::string>{flag + "=" + size});
  } catch (const CLI::ParseError& error) {
    read.error = error.what();
  }
  return read;
}

TEST(SizeFlagTest, ASizeHasAUnitOrCountsGib) {
  struct Case {
    const char* size;
    double gib;
  };
  for (const Case& c : std::vector<Case>{{"4", 4},
                                         {"0.3", 0.3},
                                         {"4G", 4},
                                         {"4 GB", 4},
                                         {"512MiB", 0.5},
                                         {"1536m", 1.5},
                                         {"1.5T", 1536},
                                         {"4194304Ki", 4},
                                         {"2T", 2048}}) {
    SCOPED_TRACE(c.size);
    const Read read = ReadFlag("--memory", c.size);
    EXPECT_EQ(read.error, "");
    EXPECT_EQ(read.memory_gib, c.gib);
  }
  EXPECT_EQ(ReadFlag("--disk", "1.5T").disk_gib, 1536u);
  EXPECT_EQ(ReadFlag("--disk", "100").disk_gib, 100u);
}

TEST(SizeFlagTest, NamesFlagExpectationAndValueOfWhatIsNoSuchSize) {
  struct Case {
    const char* flag;
    const char* size;
    const char* error;
  };
  for (const Case& c : std::vector<Case>{
           {"--memory", "4X",
            "--memory: want a number of GiB or a size with a unit (e.g. 4G, 512MiB, 1.5T), got 4X"},
           {"--memory", "-4G",
            "--memory: want a number of GiB or a size with a unit (e.g. 4G, 512MiB, 1.5T), got "
            "-4G"},
           {"--memory", "G", "got G"},
           {"--memory", "1536K", "--memory: want a whole number of MiB, got 1536K"},
           {"--memory", "2049G", "--memory: want up to 2048 GiB, got 2049G"},
           {"--memory", "1e300T", "--memory: want up to 2048 GiB, got 1e300T"},
           {"--disk", "512M", "--disk: want a whole number of GiB, got 512M"},
           {"--disk", "1.5", "1.5"}}) {
    SCOPED_TRACE(c.size);
    EXPECT_THAT(ReadFlag(c.flag, c.size).error, HasSubstr(c.error));
  }
}

}  // namespace
}  // namespace blixard::rpc
