// The marks on domains, on libvirt's test driver, and the identity of a host.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "agent/libvirt/connection.h"
#include "agent/libvirt/host_identity.h"
#include "agent/libvirt/libvirt_hypervisor.h"
#include "tests/agent/guest_driver.h"

namespace blixard::agent {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using enum Action;

class MarksTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::ofstream(::testing::TempDir() + "/small.xml")
        << "<domain type='test'><metadata><template "
           "xmlns='urn:blixard:agent:1'><tenant>*</tenant></template></metadata><os><type>hvm</"
           "type></os><devices><disk type='file'><source file='/${id}'/><target "
           "dev='vda'/></disk></devices></domain>";
  }

  // For a VM that is older than the owner ID, and for one that has just been created.
  static Assignment OldVm(const std::string& owner, Action action, uint64_t generation) {
    Assignment order = Order(action, generation);
    order.owner_id = owner;
    return order;
  }
  static Assignment NewVm(const std::string& owner, Action action, uint64_t generation) {
    Assignment order = OldVm(owner, action, generation);
    order.claims_domain = false;
    order.never_ran = true;
    return order;
  }

  XmlDocument Xml(unsigned flags = 0) {
    return ReadXml(Domain(virDomainLookupByName(connection_.get(), "blixard-1")).get(), flags)
        .value();
  }
  std::string Mark(unsigned flags = 0) {
    return Xml(flags).root().Text("metadata/blixard:vm/@owner");
  }

  void ExpectLeftAloneByANewCluster() {
    const std::string before = Xml().Serialize();
    for (const Action action : {kRun, kStop, kDelete, kObserve, kReceive, kSend})
      EXPECT_THAT(GuestDriver(host_).Settle(NewVm("new", action, 9)), HasSubstr("another cluster"));
    EXPECT_EQ(Xml().Serialize(), before);
  }

  Connection connection_ = Connect("test:///default").value();
  LibvirtHypervisor host_{{.uri = "test:///default", .template_directory = ::testing::TempDir()}};
  GuestDriver guest_{host_};
};

TEST_F(MarksTest, NewClusterLeavesMarkedAndUnmarkedDomainsAlone) {
  for (const std::string owner : {"old", ""}) {
    ASSERT_EQ(guest_.Settle(OldVm(owner, kRun, 1)), "running");
    EXPECT_EQ(Mark(), owner);
    ExpectLeftAloneByANewCluster();
    ASSERT_EQ(guest_.Settle(OldVm(owner, kStop, 2)), "stopped");
    ExpectLeftAloneByANewCluster();
    ASSERT_EQ(guest_.Settle(OldVm(owner, kDelete, 3)), "stopped");
  }
}

TEST_F(MarksTest, RunningGuestIsMarkedInPlace) {
  ASSERT_EQ(guest_.Settle(OldVm("", kRun, 1)), "running");
  const std::string instance = Xml().root().Text("@id");
  EXPECT_EQ(guest_.Settle(OldVm("ours", kRun, 1)), "running");
  EXPECT_EQ(Mark(), "ours");
  EXPECT_EQ(Mark(VIR_DOMAIN_XML_INACTIVE), "ours");
  EXPECT_EQ(Xml().root().Text("@id"), instance);
  EXPECT_EQ(guest_.Settle(OldVm("ours", kRun, 1)), "running");
  EXPECT_EQ(guest_.status().changed_disks, "");
}

TEST_F(MarksTest, RestoredClusterIsNotToldThatAGuestWithAnotherMarkIsDown) {
  ASSERT_EQ(guest_.Settle(OldVm("lost", kRun, 1)), "running");
  EXPECT_THAT(guest_.Settle(OldVm("", kObserve, 2)), StartsWith("unknown: "));
  for (const Action action : {kObserve, kRun, kStop, kDelete})
    EXPECT_THAT(guest_.Settle(OldVm("new", action, 2)),
                ::testing::MatchesRegex("unknown: .*--inherit lost"));
  Assignment heir = OldVm("new", kRun, 2);
  heir.inherited_owner_ids = {"lost"};
  EXPECT_EQ(guest_.Settle(heir), "running");
}

TEST_F(MarksTest, VmThatHadNeverRunAtItsBackupMayOwnAGuestWithAnotherMark) {
  ASSERT_EQ(guest_.Settle(OldVm("lost", kRun, 1)), "running");
  Assignment restored = OldVm("new", kRun, 2);
  restored.never_ran = true;
  for (const Action action : {kObserve, kRun, kStop, kDelete}) {
    restored.action = action;
    EXPECT_THAT(guest_.Settle(restored), ::testing::MatchesRegex("unknown: .*--inherit lost"));
  }
  ASSERT_EQ(guest_.Settle(OldVm("lost", kStop, 3)), "stopped");
  restored.removal = Removal::kRelease;
  EXPECT_THAT(guest_.Settle(restored), ::testing::MatchesRegex("failed: .*--inherit lost"));
}

TEST_F(MarksTest, NoProgramRunsBesideAForeignDomain) {
  ScriptedHypervisor host;
  host.AddPrograms();
  host.Change(kVm,
              [](Guest& guest) { guest = {.state = GuestState::kStopped, .owner_id = "old"}; });
  GuestDriver driver(host);
  EXPECT_THAT(driver.Settle(NewVm("new", kRun, 1)), StartsWith("failed: "));
  for (Assignment release : {NewVm("new", kDelete, 2), OldVm("new", kDelete, 3)}) {
    release.removal = Removal::kRelease;
    driver.Settle(release);
    EXPECT_EQ(driver.report().released, release.never_ran);
  }
  EXPECT_EQ(host.count("Prepare 1") + host.count("Release 1"), 0);
}

TEST_F(MarksTest, StoppedDomainIsListedWithItsNameSizeAndTemplate) {
  Assignment order = OldVm("ours", kRun, 5);
  order.vcpu_milli = 1500;
  order.disk_gib = 7;
  guest_.Settle(order);
  guest_.Settle(OldVm("ours", kStop, 6));
  EXPECT_TRUE(host_.ListActive().value().empty());
  EXPECT_THAT(host_.ListDefined(),
              ::testing::ElementsAre(DefinedGuest{kVm, "blue/web", "ours", true, 5, 1500,
                                                  order.memory_mib, 7, order.template_name}));
}

TEST(HostIdTest, DependsOnlyOnTheMachineAndTheLibvirtInstance) {
  const std::string file = ::testing::TempDir() + "/machine-id";
  const auto id = [&](const char* uri) { return ReadHostId({uri, file}); };
  std::ofstream(file) << std::string(32, 'a') << "\n";
  const std::string system = id("qemu:///system");
  EXPECT_EQ(system, "7149f3bc67a1b17a");
  for (const char* const same : {"qemu+unix:///system?mode=direct", "qemu+tcp://localhost/system",
                                 "qemu:///system?socket=/var/run/libvirt/virtqemud-sock"})
    EXPECT_EQ(id(same), system) << same;
  for (const char* const other : {"qemu:///session", "qemu+ssh://b/system", "not a URI"})
    EXPECT_THAT(id(other), StartsWith(system + "/")) << other;
  EXPECT_NE(id("qemu+unix:///session?socket=/a"), id("qemu+unix:///session?socket=/b"));
  std::ofstream(file) << std::string(32, 'b');
  EXPECT_NE(id("qemu:///system"), system);
  std::ofstream(file) << "uninitialized\n";
  EXPECT_EQ(id("qemu:///system"), "");
}

TEST(HostIdTest, HardwareIsThePermanentAddressesOfPhysicalCards) {
  namespace fs = std::filesystem;
  const fs::path net = ::testing::TempDir() + "/net";
  fs::remove_all(net);
  EXPECT_TRUE(ReadHardwareIds(net).empty());
  int cards = 0;
  const auto add = [&](const std::string& bus, int assign_type) {
    fs::path card = net / std::to_string(++cards);
    fs::create_directories(card / "device");
    fs::create_directories(card / "bonding_slave");
    if (!bus.empty()) fs::create_symlink("../bus/" + bus, card / "device/subsystem");
    std::ofstream(card / "addr_assign_type") << assign_type << "\n";
    std::ofstream(card / "address") << "0c:00:00:00:00:" << 10 + cards << "\n";
    return card;
  };
  add("pci", 0);
  std::ofstream(add("pci", 3) / "bonding_slave/perm_hwaddr") << "0c:00:00:00:00:ff\n";
  fs::create_directory(add("pci", 0) / "device/physfn");
  add("pci", 1);
  add("usb", 0);
  add("", 0);
  EXPECT_THAT(ReadHardwareIds(net), ::testing::ElementsAre(0x0c0000000011U, 0x0c00000000ffU));
  while (cards < 30) add("virtio", 0);
  EXPECT_EQ(ReadHardwareIds(net).size(), 16U);
}

}  // namespace
}  // namespace blixard::agent
