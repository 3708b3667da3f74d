#include "rpc/replay/traces/node_file.h"

#include <unistd.h>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/rpc/parsing/csv_file.h"
#include "tests/rpc/replay/traces/public_traces.h"

namespace blixard::rpc::traces {
namespace {

using testing::EndsWith;
using testing::HasSubstr;

TEST(NodeFileTest, ReadsOurOwnFormat) {
  const auto nodes = ReadNodeFile(
      CsvFile("name,vcpu_milli,memory_mib,disk_gib\nrack1.a,48000,786432,2000\nb,500,1,0\n"));
  ASSERT_TRUE(nodes.ok()) << nodes.status();
  ASSERT_EQ(nodes->size(), 2u);
  EXPECT_EQ((*nodes)[0].name, "rack1.a");
  EXPECT_EQ((*nodes)[0].capacity,
            (scheduler::Resources{.vcpu_milli = 48'000, .memory_mib = 786'432, .disk_gib = 2'000}));
  EXPECT_EQ((*nodes)[1].capacity.disk_gib, 0u);
}

TEST(NodeFileTest, TellsTheKindByTheHeader) {
  struct Case {
    const char* text;
    const char* name;
  };
  for (const Case& c : std::vector<Case>{
           {"sn,cpu_milli,memory_mib,gpu,model\nn7,1,1,0,\n", "n7"},
           {"CPU1,RAM1,CPU2,RAM2\n1,1,1,1\n", "host-0"},
           {"disk_gib,\"memory_mib\", vcpu_milli ,name\n0,1,1,other-order\n", "other-order"},
           {"\xEF\xBB\xBFname,vcpu_milli,memory_mib,disk_gib\r\nmark,1,1,0\r\n", "mark"},
           {"Nodes of May\r\rSN;CPU_MILLI;MEMORY MIB\rn8;1;1\r;;\r", "n8"}}) {
    SCOPED_TRACE(c.name);
    const auto nodes = ReadNodeFile(CsvFile(c.text));
    ASSERT_TRUE(nodes.ok()) << nodes.status();
    ASSERT_EQ(nodes->size(), 1u);
    EXPECT_EQ((*nodes)[0].name, c.name);
  }
}

TEST(NodeFileTest, UnknownHeaderShowsWhatIsKnown) {
  const auto nodes = ReadNodeFile(CsvFile("host,cpus\na,1\n"));
  EXPECT_EQ(nodes.status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(nodes.status().message()),
              HasSubstr("want the columns name,vcpu_milli,memory_mib,disk_gib or "
                        "sn,cpu_milli,memory_mib or CPU1,RAM1,CPU2,RAM2, got \"host,cpus\""));
}

TEST(NodeFileTest, UnknownHeaderIsShownWhereItStands) {
  const auto nodes = ReadNodeFile(CsvFile("Nodes\nname,vcpu,memory_mib\na,1,1\n"));
  EXPECT_THAT(std::string(nodes.status().message()),
              HasSubstr(".csv:2: header: want the columns "));
  EXPECT_THAT(std::string(nodes.status().message()), EndsWith("got \"name,vcpu,memory_mib\""));
}

TEST(NodeFileTest, ReadsAPipe) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  constexpr absl::string_view kText = "name,vcpu_milli,memory_mib,disk_gib\na,1,1,0\n";
  ASSERT_EQ(write(ends[1], kText.data(), kText.size()), static_cast<ssize_t>(kText.size()));
  close(ends[1]);
  const auto nodes = ReadNodeFile(absl::StrCat("/proc/self/fd/", ends[0]));
  close(ends[0]);
  ASSERT_TRUE(nodes.ok()) << nodes.status();
  EXPECT_EQ(nodes->size(), 1u);
}

TEST(NodeFileTest, RejectsTheFirstWrongLine) {
  struct Case {
    const char* row;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
           {"a,1,1,0", ".csv:3: name: want a unique value, got \"a\""},
           {"Total,1,1,0",
            ".csv:3: found a totals row (\"Total\"); remove it so that each row is one machine"},
           {"b,0,1,0", ".csv:3: vcpu_milli: want a whole number from 1 to 2147483647, got \"0\""},
           {"b,1,0,0", ".csv:3: memory_mib: want a whole number from 1 to 2147483647, got \"0\""},
           {"b,1,1,-1",
            ".csv:3: disk_gib: want a whole number from 0 to 2147483647, got \"-1\""}}) {
    SCOPED_TRACE(c.row);
    const auto nodes = ReadNodeFile(
        CsvFile(absl::StrCat("name,vcpu_milli,memory_mib,disk_gib\na,1,1,0\n", c.row, "\n")));
    EXPECT_THAT(std::string(nodes.status().message()), EndsWith(c.want));
  }
}

TEST(NodeFileTest, EmptyAndMissingFilesAreErrors) {
  EXPECT_THAT(std::string(ReadNodeFile(CsvFile("")).status().message()),
              EndsWith("the file is empty; a header line is required"));
  EXPECT_EQ(ReadNodeFile(testing::TempDir() + "/absent.csv").status().code(),
            absl::StatusCode::kNotFound);
}

TEST(NodeFileTest, ReadsThePublicNodeLists) {
  const std::string openb = PublicTrace("alibaba-openb/openb_node_list_gpu_node.csv");
  BLIXARD_SKIP_WITHOUT(openb);
  EXPECT_EQ(ReadNodeFile(openb)->size(), 1'213u);
  EXPECT_EQ(ReadNodeFile(PublicTrace("huawei-topology/PM_res.csv"))->size(), 1'710u);
}

}  // namespace
}  // namespace blixard::rpc::traces
