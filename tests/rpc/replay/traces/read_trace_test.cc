#include "rpc/replay/traces/read_trace.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/rpc/parsing/csv_file.h"

namespace blixard::rpc::traces {
namespace {

struct Case {
  absl::string_view format;
  const char* text;
  const char* first_name;
};
const Case kCases[] = {
    {"azure-packing", "vmId,cores,ram,starttime,endtime\n5,50,2,0,1\n", "vm-5"},
    {"openb", "name,cpu_milli,memory_mib\npod-a,1,1\n", "pod-a"},
    {"huawei-topology", "flavor_vcpus,flavor_ram\n2,4\n", "vm-0"},
};

TEST(ReadTraceTest, UsesTheReaderOfTheFormat) {
  for (const Case& c : kCases) {
    SCOPED_TRACE(c.format);
    const auto trace = ReadTrace(c.format, CsvFile(c.text));
    ASSERT_TRUE(trace.ok()) << trace.status();
    EXPECT_TRUE(trace->nodes.empty());
    ASSERT_EQ(trace->vms.size(), 1u);
    EXPECT_EQ(trace->vms[0].name, c.first_name);
  }
}

TEST(ReadTraceTest, FileOfAnotherFormatIsRejected) {
  for (const Case& file : kCases) {
    for (const Case& reader : kCases) {
      if (file.format == reader.format) continue;
      EXPECT_EQ(ReadTrace(reader.format, CsvFile(file.text)).status().code(),
                absl::StatusCode::kInvalidArgument);
    }
  }
}

TEST(ReadTraceTest, UnknownFormatListsWhatThereIs) {
  for (const char* name : {"", "azure", "OPENB", "openb "}) {
    SCOPED_TRACE(name);
    const absl::Status status = ReadTrace(name, CsvFile(kCases[0].text)).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(status.message(),
                testing::HasSubstr("\"; valid formats: azure-packing, openb, huawei-topology"));
    EXPECT_THAT(status.message(), testing::HasSubstr(name));
  }
}

TEST(ReadTraceTest, MissingFileIsNotFound) {
  for (const Case& c : kCases) {
    EXPECT_EQ(ReadTrace(c.format, testing::TempDir() + "/absent.csv").status().code(),
              absl::StatusCode::kNotFound);
  }
}

}  // namespace
}  // namespace blixard::rpc::traces
