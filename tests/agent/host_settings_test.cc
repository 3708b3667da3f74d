#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "agent/libvirt/domain_xml.h"
#include "agent/libvirt/host_topology.h"
#include "agent/libvirt/migration_blocker.h"
#include "agent/libvirt/migration_uri.h"

namespace blixard::agent {
namespace {

std::string Cell(int id, int memory_mib, const std::vector<int>& cpus) {
  std::string xml =
      absl::StrCat("<cell id='", id, "'><memory>", memory_mib * 1024, "</memory><cpus>");
  for (const int cpu : cpus) absl::StrAppend(&xml, "<cpu id='", cpu, "'/>");
  return xml + "</cpus></cell>";
}

std::string TwoCells() { return Cell(0, 100, {0, 2}) + Cell(1, 200, {1, 3}); }

// VCPU_MILLI:MEMORY_MIB of the host, then of each cell with its CPUs.
std::string Compute(const std::string& cells, const HostOverrides& overrides = {}) {
  const absl::StatusOr<Host> host = ComputeHost(
      {.vcpu_milli = 9000, .memory_mib = 900},
      "<capabilities><host><topology><cells>" + cells + "</cells></topology></host></capabilities>",
      overrides);
  if (!host.ok()) return std::string(host.status().message());
  std::string text = absl::StrCat(host->vcpu_milli, ":", host->memory_mib);
  for (const HostCell& cell : host->cells) {
    absl::StrAppend(&text, " ", cell.vcpu_milli, ":", cell.memory_mib, "@", cell.cpus);
  }
  return text;
}

TEST(HostTopologyTest, CellsWithCpusDefineTheCapacity) {
  EXPECT_EQ(Compute(TwoCells() + Cell(2, 500, {})), "4000:300 2000:100@0,2 2000:200@1,3");
}

TEST(HostTopologyTest, UnusableCellsFallBackToTheTotals) {
  std::string nine;
  for (int id = 0; id < 9; ++id) nine += Cell(id, 100, {id});
  for (const std::string& cells :
       {std::string(), nine, TwoCells() + Cell(8, 100, {4}), TwoCells() + Cell(2, 0, {4})}) {
    EXPECT_EQ(Compute(cells), "9000:900");
  }
}

TEST(HostTopologyTest, OverridesKeepTheCellsSummingToTheCapacity) {
  EXPECT_EQ(Compute(TwoCells(), {.memory_mib = 100}), "4000:100 2000:34@0,2 2000:66@1,3");
  EXPECT_EQ(Compute(TwoCells(), {.vcpu_milli = 1000, .numa = false}), "1000:900");
  EXPECT_EQ(Compute(TwoCells(), {.cells = ParseCells({"1:50"}).value()}), "1000:50 1000:50@0,2");
  EXPECT_EQ(Compute(TwoCells(), {.cells = ParseCells({"1:1", "1:1", "1:1"}).value()}),
            "3 NUMA cells are configured, but the host has 2");
}

TEST(HostTopologyTest, FindsHugePagesUnlessTheMemoryIsConfigured) {
  const auto pages = [](const HostOverrides& overrides) {
    return ComputeHost({}, R"(<capabilities><host><topology><cells>
        <cell id='0'><memory>8388608</memory><cpus><cpu id='0'/></cpus><pages size='4'>99</pages>
          <pages size='2048'>0</pages><pages size='1048576'>2</pages></cell>
        <cell id='1'><memory>8388608</memory><cpus><cpu id='1'/></cpus><pages size='2048'>7</pages>
          <pages size='32768'>0</pages><pages size='1048576'>3</pages></cell>
        </cells></topology></host></capabilities>)",
                       overrides)
        ->huge_pages;
  };
  EXPECT_EQ(pages({}), (std::vector<HostPages>{{2, {0, 7}}, {1024, {2, 3}}}));
  EXPECT_EQ(pages({.numa = false}), (std::vector<HostPages>{{2, {7}}, {1024, {5}}}));
  EXPECT_EQ(pages({.memory_mib = 9000}), std::nullopt);
  EXPECT_EQ(pages({.memory_mib = 9000, .huge_pages = true}), pages({}));
  EXPECT_EQ(pages({.huge_pages = false}), std::nullopt);
}

TEST(DomainXmlTest, GuestGetsWholeHugePagesOnEachCell) {
  const XmlDocument xml =
      XmlDocument::Parse("<domain><cpu><numa><cell/><cell/><cell/></numa></cpu></domain>").value();
  Assignment assignment = {
      .vcpu_milli = 4000, .memory_mib = 2049, .cells = {0, 1}, .huge_page_mib = 1024};
  ASSERT_TRUE(ApplyAssignment(xml.root(), assignment, {.cells = {{}, {}}}).ok());
  EXPECT_EQ(xml.root().Integer("memory"), 4096U);
  EXPECT_EQ(xml.root().Integer("memoryBacking/hugepages/page[@unit = 'MiB']/@size"), 1024U);
  EXPECT_TRUE(xml.root().Has("cpu/numa[cell[1]/@memory = 2048 and cell[3]/@memory = 1024]"));
  EXPECT_TRUE(CheckUnchanged(xml.root(), assignment).ok());
  assignment.huge_page_mib = 2;
  EXPECT_FALSE(CheckUnchanged(xml.root(), assignment).ok());
}

TEST(DomainXmlTest, OnlyDevicesThatNeverMigrateAreBlockers) {
  const auto blocks = [](const std::string& device) {
    return !FindUnmigratableDevice(
                XmlDocument::Parse("<domain><devices>" + device + "</devices></domain>")->root())
                .empty();
  };
  for (const char* device :
       {"<hostdev type='pci'/>", "<interface type='hostdev'/>", "<hostdev type='scsi'/>",
        "<shmem/>", "<disk><transient/></disk>", "<disk><mirror/></disk>", "<disk type='nvme'/>"})
    EXPECT_TRUE(blocks(device)) << device;
  for (const char* device :
       {"<hostdev type='usb'/>", "<shmem role='master'/>", "<disk type='file'/>",
        "<hostdev type='mdev'/>", "<interface type='bridge'/>",
        "<interface type='hostdev'><teaming/></interface>"})
    EXPECT_FALSE(blocks(device)) << device;
}

TEST(HostTopologyTest, RejectsInvalidCellsAndGpus) {
  for (const char* cell : {"", "4", "0:1", "1:0", "-1:1", "1:1:1", "4294968:1"}) {
    EXPECT_FALSE(ParseCells({cell}).ok()) << cell;
  }
  for (const char* gpu : {"", "T4", "=0:1:0.0", "T4=3b:00.0", "T4=0:100:0.0", "T4=0:1:20.0",
                          "T4=0:1:0.8", "T4=0:1:0.0+", "T4=0:1:0.0+0:01:0.0"}) {
    EXPECT_FALSE(ParseGpus({gpu}).ok()) << gpu;
  }
  EXPECT_TRUE(ParseGpus({"A=0:1:0.0", "A=0:2:0.0", "B=0:3:0.0"}).ok());
  EXPECT_FALSE(ParseGpus({"A=0:1:0.0", "B=0:2:0.0", "A=0:3:0.0"}).ok());
}

TEST(MigrationUriTest, AcceptsOnlyPlainAddresses) {
  for (const char* uri : {"qemu+tls://a-1.invalid/system", "qemu+ssh://virt@a.invalid:22/system",
                          "qemu+tcp://[::1]:1/session", "qemu+unix:///session?socket=/a/b"}) {
    EXPECT_TRUE(ParseMigrationScheme(uri).ok()) << uri;
  }
  for (const char* uri : {"", "a.invalid", "qemu+tls:///system", "qemu+ext:///system?command=x",
                          "qemu+tls://a/system?no_verify=1", "qemu+ssh://a/system?command=/system",
                          "qemu+ssh://-x/system", "qemu+ssh://u@-x/system",
                          "qemu+unix:///session?socket=/a&mode=x"}) {
    EXPECT_FALSE(ParseMigrationScheme(uri).ok()) << uri;
  }
}

}  // namespace
}  // namespace blixard::agent
