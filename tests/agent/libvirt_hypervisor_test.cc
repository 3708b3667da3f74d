// Reconciliation against libvirt's in-process test driver, whose host has two cells of 8 CPUs.
#include "agent/libvirt/libvirt_hypervisor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <libvirt/libvirt.h>

#include <fstream>
#include <future>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "agent/libvirt/connection.h"
#include "agent/libvirt/domain_state.h"
#include "agent/libvirt/host_state.h"
#include "agent/libvirt/migration_uri.h"
#include "tests/agent/guest_driver.h"

namespace blixard::agent {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::StartsWith;
using enum Action;

// Connections to it share their state for as long as one is open.
constexpr char kUri[] = "test:///default";

auto FailsWith(const std::string& text) { return AllOf(StartsWith("failed: "), HasSubstr(text)); }

std::string Template(const std::string& devices = "", const std::string& tenant = "blue") {
  return absl::StrCat(
      "<domain type='test'><metadata><template xmlns='urn:blixard:agent:1'><tenant>", tenant,
      "</tenant></template></metadata><name>x</name><vcpu>9</vcpu>",
      "<on_crash>restart</on_crash><os><type>hvm</type></os><devices>", devices,
      "</devices></domain>");
}

class LibvirtTest : public ::testing::Test {
 protected:
  void SetUp() override { Install(Template()); }

  static void Install(const std::string& xml) {
    std::ofstream(::testing::TempDir() + "/small.xml") << xml;
  }
  Domain Find(const char* name = "blixard-1") {
    return Domain(virDomainLookupByName(connection_.get(), name));
  }
  std::string Xml(const char* xpath) { return ReadXml(Find().get(), 0).value().root().Text(xpath); }
  void Boot(const std::string& elements) {
    const std::string xml = "<domain type='test'><memory>65536</memory><vcpu>2</vcpu>" + elements +
                            "<os><type>hvm</type></os></domain>";
    ASSERT_NE(Domain(virDomainCreateXML(connection_.get(), xml.c_str(), 0)), nullptr);
  }

  Connection connection_ = Connect(kUri).value();
  LibvirtHypervisor host_{
      {.uri = kUri,
       .template_directory = ::testing::TempDir(),
       .host = {.gpus = ParseGpus({"T4=0000:3b:00.0", "T4=0000:af:00.0+0000:af:00.1"}).value()},
       .migration_uri = "qemu+tls://a.invalid/system"}};
  GuestDriver guest_{host_};
};

TEST_F(LibvirtTest, StartsStopsAndDeletes) {
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  EXPECT_THAT(host_.ListActive().value(), ElementsAre(Key(kVm)));
  EXPECT_EQ(Xml("vcpu"), "2");
  EXPECT_EQ(Xml("memory"), "65536");
  EXPECT_EQ(Xml("on_crash"), "destroy");
  int autostart = 1;
  virDomainGetAutostart(Find().get(), &autostart);
  EXPECT_EQ(autostart, 0);

  EXPECT_EQ(guest_.Settle(Order(kStop, 2)), "stopped");
  EXPECT_EQ(virDomainIsActive(Find().get()), 0);
  EXPECT_THAT(host_.ListActive().value(), IsEmpty());
  EXPECT_EQ(guest_.Step(Order(kRun, 3)), "running");
  EXPECT_EQ(guest_.Settle(Order(kDelete, 4)), "stopped");
  EXPECT_EQ(Find(), nullptr);
}

TEST_F(LibvirtTest, RestartedAgentFindsItsGuestAndGeneration) {
  ASSERT_EQ(guest_.Step(Order(kRun, 7)), "running");
  const ActiveGuests before = host_.ListActive().value();
  guest_.RestartAgent();
  EXPECT_EQ(guest_.Step(Order(kRun, 7)), "running");
  EXPECT_EQ(host_.ListActive().value(), before);
  virDomainDestroy(Find().get());
  guest_.RestartAgent();
  EXPECT_EQ(guest_.Step(Order(kRun, 7)), "failed: the guest was killed");
  EXPECT_EQ(guest_.Step(Order(kRun, 8)), "running");
}

TEST_F(LibvirtTest, PausedGuestIsNoticedAndStillCountsAsRunning) {
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  const ActiveGuests before = host_.ListActive().value();
  virDomainSuspend(Find().get());
  EXPECT_NE(host_.ListActive().value(), before);
  EXPECT_EQ(guest_.Step(Order(kRun, 1)), "running: the guest is paused");
  EXPECT_EQ(ClassifyIdleDomain(VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_MIGRATION).state,
            GuestState::kDefunct);
}

TEST_F(LibvirtTest, SavedMemoryIsDiscarded) {
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  ASSERT_EQ(virDomainManagedSave(Find().get(), 0), 0);
  EXPECT_EQ(guest_.Step(Order(kRun, 2)), "running");
  EXPECT_EQ(virDomainHasManagedSaveImage(Find().get(), 0), 0);
}

TEST_F(LibvirtTest, ForeignDomainsAreNeverTouched) {
  Boot("<name>blixard-1</name>");
  Boot("<name>clone</name><metadata><b:vm xmlns:b='urn:blixard:agent:1' id='1'/></metadata>");
  EXPECT_THAT(host_.ListActive().value(), IsEmpty());
  EXPECT_THAT(guest_.Step(Order(kRun, 1)), FailsWith("does not belong to the agent"));
  EXPECT_EQ(guest_.Settle(Order(kDelete, 2)), "stopped");
  EXPECT_FALSE(host_.Kill(kVm).ok());
  for (const char* name : {"blixard-1", "clone"}) EXPECT_EQ(virDomainIsActive(Find(name).get()), 1);
}

TEST_F(LibvirtTest, UnreachableLibvirtIsNotMistakenForAnAbsentGuest) {
  LibvirtHypervisor down({.uri = "test://" + ::testing::TempDir() + "/missing.xml"});
  EXPECT_THAT(GuestDriver(down).Step(Order(kDelete, 1)), StartsWith("unknown: cannot connect"));
  EXPECT_FALSE(down.ListActive().ok());
}

TEST_F(LibvirtTest, AppliesCellsAndGpus) {
  Assignment run = Order(kRun, 1);
  run.cells = {0, 1};
  run.gpus = {1};
  ASSERT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("cputune/vcpupin[@vcpu=0]/@cpuset"), "0-7");
  EXPECT_EQ(Xml("cputune/vcpupin[@vcpu=1]/@cpuset"), "8-15");
  EXPECT_EQ(Xml("numatune/memory[@mode='interleave']/@nodeset"), "0-1");
  EXPECT_EQ(Xml("devices/hostdev[1]/source/address/@bus"), "0xaf");
  EXPECT_EQ(Xml("devices/hostdev[2]/source/address/@function"), "0x1");
}

TEST_F(LibvirtTest, PinsAMigratedGuest) {
  Boot(
      "<name>blixard-1</name><metadata>"
      "<b:vm xmlns:b='urn:blixard:agent:1' id='1' memory_mib='64' cells='1'/></metadata>");
  Assignment run = Order(kRun, 5);
  run.cells = {1};
  ASSERT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("cputune/vcpupin[@vcpu=1]/@cpuset"), "8-15");
}

TEST_F(LibvirtTest, ResizeIsReportedAndAppliesAtTheNextStart) {
  Assignment run = Order(kRun, 1);
  ASSERT_EQ(guest_.Step(run), "running");
  run.vcpu_milli = 2500;
  run.memory_mib = 128;
  EXPECT_THAT(guest_.Step(run), StartsWith("running: cannot change the vCPUs and memory"));
  guest_.Settle(Order(kStop, 2));
  run.generation = 3;
  EXPECT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("vcpu"), "3");
}

TEST_F(LibvirtTest, ImpossibleAssignmentsFailWithAReason) {
  const std::vector<std::pair<std::string, void (*)(Assignment&)>> cases = {
      {"cannot share a GPU", [](Assignment& a) { a.shares_gpu = true; }},
      {"GPU 2 has no PCI address", [](Assignment& a) { a.gpus = {2}; }},
      {"no NUMA cell 2", [](Assignment& a) { a.cells = {2}; }},
      {"tenant \"red\" may not", [](Assignment& a) { a.tenant = "red"; }},
      {"\"large\": not found", [](Assignment& a) { a.template_name = "large"; }},
      {"names use", [](Assignment& a) { a.template_name = "x/../small"; }}};
  uint64_t generation = 0;
  for (const auto& [reason, change] : cases) {
    Assignment run = Order(kRun, ++generation);
    change(run);
    EXPECT_THAT(guest_.Step(run), FailsWith(reason));
    EXPECT_EQ(Find(), nullptr);
  }
}

TEST_F(LibvirtTest, InvalidTemplatesFailWithAReason) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"invalid XML", ""},
      {"invalid XML in line 2", "<domain>\n</domian>"},
      {"must be <domain>", "<network/>"},
      {"may not use it", "<domain/>"},
      {"DOCTYPE", "<!DOCTYPE domain [<!ENTITY e 'x'>]>" + Template()},
      {"larger than 1 MiB", Template(std::string(1 << 20, ' '))},
      {"unknown variable", Template("<emulator>/${name}</emulator>")},
      {"\"vda\" must contain ${id}",
       Template("<disk><source file='/a'/><target dev='vda'/></disk>")},
      {"TPM state must contain ${id}",
       absl::StrReplaceAll(Template(), {{"</os>", "<nvram>/vars.fd</nvram></os>"}})},
      {"cannot define the domain", Template("<interface type='pigeon'/>")}};
  uint64_t generation = 0;
  for (const auto& [reason, xml] : cases) {
    Install(xml);
    EXPECT_THAT(guest_.Step(Order(kRun, ++generation)), FailsWith(reason));
  }
}

TEST_F(LibvirtTest, VariablesExpandAndNamesStayText) {
  Install(Template(
      "<disk><source file='/a&amp;b/${id}.img'/><target dev='vda'/><serial>d${id}</serial></disk>"
      "<disk><source file='/tools.img'/><target dev='vdb'/><readonly/></disk>"
      "<interface type='user'><mac address='${mac}'/></interface>",
      "*"));
  Assignment run = Order(kRun, 1);
  run.name = "</title>&amp;${id}";
  ASSERT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("title"), "blue/" + run.name);
  EXPECT_EQ(Xml("devices/disk/source/@file"), "/a&b/1.img");
  EXPECT_EQ(Xml("devices/disk/serial"), "d1");
  EXPECT_EQ(Xml("devices/interface/mac/@address"), "52:00:00:00:00:01");
}

TEST_F(LibvirtTest, AcceptsTheShippedTemplate) {
  std::string xml;
  std::getline(std::ifstream("packaging/agent/cloud-image.xml"), xml, '\0');
  const XmlDocument document = XmlDocument::Parse(xml).value();
  document.root().SetAttribute("type", "test");
  document.root().Remove("os/type/@*");
  Install(document.Serialize());
  Assignment run = Order(kRun, 1);
  run.tenant = "default";
  ASSERT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("devices/disk/source/@file"), "/srv/vms/1.qcow2");
  EXPECT_EQ(Xml("devices/disk/driver/@error_policy"), "stop");
  EXPECT_EQ(Xml("devices/disk/driver/@discard"), "unmap");
  EXPECT_EQ(guest_.report().status->console, "virsh -c 'test:///default' console blixard-1");
  EXPECT_EQ(guest_.report().status->boot_log, "/srv/vms/1-console.log");
}

TEST_F(LibvirtTest, TargetChecksTransportTemplateAndGpus) {
  Assignment receive = Order(kReceive, 1);
  const auto refusal = [&] { return std::string(host_.CheckReceive(receive).message()); };
  EXPECT_THAT(refusal(), HasSubstr("needs migration-uri"));
  receive.peer_address = "qemu+tcp://b.invalid/system";
  EXPECT_THAT(refusal(), HasSubstr("different transports"));
  receive.peer_address = "qemu+tls://b.invalid/system";
  EXPECT_EQ(refusal(), "");
  receive.tenant = "red";
  EXPECT_THAT(refusal(), HasSubstr("may not use it"));
  receive.gpus = {0};
  EXPECT_THAT(refusal(), HasSubstr("GPUs cannot migrate"));
  EXPECT_EQ(Find(), nullptr);
}

TEST_F(LibvirtTest, DiskThatWasChangedOnTheHostBlocksAStartUntilTheTemplateHasIt) {
  const auto disk = [](const char* file) {
    return Template(absl::StrCat("<disk><source file='/", file, "'/><target dev='vda'/></disk>"));
  };
  Install(disk("${id}.img"));
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  ASSERT_EQ(guest_.Settle(Order(kStop, 2)), "stopped");
  Install(disk("moved/${id}.img"));
  ASSERT_EQ(guest_.Step(Order(kRun, 3)), "running");  // a new template is no change on the host
  ASSERT_EQ(guest_.Settle(Order(kStop, 4)), "stopped");

  const XmlDocument xml = ReadXml(Find().get(), 0).value();
  xml.root().Select("devices/disk/source")[0].SetAttribute("file", "/1.nightly");
  ASSERT_NE(Domain(virDomainDefineXML(connection_.get(), xml.Serialize().c_str())), nullptr);
  EXPECT_THAT(guest_.Step(Order(kRun, 5)), HasSubstr("changed on the host (vda: /1.nightly)"));
  EXPECT_EQ(virDomainIsActive(Find().get()), 0);
  EXPECT_THAT(host_.ListActive().value(), ElementsAre(Key(kVm)));  // unknown after a restore
  Install(disk("${id}.nightly"));
  EXPECT_EQ(guest_.Step(Order(kRun, 5)), "running");
}

TEST_F(LibvirtTest, DiskOnAnotherServerCountsAsChanged) {
  uint64_t generation = 0;
  for (const char* protocol :
       {"'nbd' name='${id}'", "'rbd' name='vms/${id}'", "'iscsi' name='iqn.${id}'"}) {
    for (const char* changed : {"name", "port"}) {
      for (const char* unrecorded : {"nothing", "metadata/*/*/@address"}) {  // as by 0.3.0
        SCOPED_TRACE(absl::StrCat(protocol, changed, unrecorded));
        Install(
            Template(absl::StrCat("<disk type='network'><source protocol=", protocol,
                                  "><host name='a.invalid'/></source><target dev='vda'/></disk>")));
        const Assignment run = Order(kRun, ++generation);
        ASSERT_EQ(guest_.Step(run), "running");
        const XmlDocument xml = ReadXml(Find().get(), VIR_DOMAIN_XML_INACTIVE).value();
        const auto define_and_inspect = [&] {
          const Domain defined(virDomainDefineXML(connection_.get(), xml.Serialize().c_str()));
          return host_.Inspect(run).value().status.changed_disks;
        };
        xml.root().Remove(unrecorded);
        EXPECT_EQ(define_and_inspect(), "");
        xml.root().Select("devices/disk/source/host")[0].SetAttribute(changed, "777");
        EXPECT_THAT(define_and_inspect(), HasSubstr("777"));
        ASSERT_EQ(guest_.Settle(Order(kDelete, ++generation)), "stopped");
      }
    }
  }
}

TEST_F(LibvirtTest, InterfacesWithoutAnAddressGetDerivedOnes) {
  const std::string plain = "<interface type='user'/>";
  Install(Template(plain + plain +
                   "<interface type='user'><mac address='02:00:00:00:00:09'/></interface>"));
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  EXPECT_EQ(Xml("devices/interface[1]/mac/@address"), "52:00:00:00:00:01");
  EXPECT_EQ(Xml("devices/interface[2]/mac/@address"), "52:00:01:00:00:01");
  EXPECT_EQ(Xml("devices/interface[3]/mac/@address"), "02:00:00:00:00:09");
  ASSERT_EQ(guest_.Settle(Order(kStop, 2)), "stopped");
  Install(Template(plain + "<interface type='user'><mac address='${mac}'/></interface>"));
  ASSERT_EQ(guest_.Step(Order(kRun, 3)), "running");
  EXPECT_EQ(Xml("devices/interface[1]/mac/@address"), "52:00:ff:00:00:01");
}

TEST_F(LibvirtTest, SnapshotBlocksMigrationUntilItIsDeleted) {
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  const auto blocker_after_a_scan = [&] {
    EXPECT_TRUE(host_.ListActive().ok());
    EXPECT_THAT(host_.TakeChanged(), ElementsAre(kVm));
    return host_.Inspect(Order(kRun, 1)).value().status.migration_blocker;
  };
  virDomainSnapshot* const snapshot =
      virDomainSnapshotCreateXML(Find().get(), "<domainsnapshot/>", 0);
  EXPECT_THAT(blocker_after_a_scan(), HasSubstr("virsh snapshot-delete blixard-1"));
  virDomainSnapshotDelete(snapshot, 0);
  virDomainSnapshotFree(snapshot);
  EXPECT_EQ(blocker_after_a_scan(), "");
}

TEST_F(LibvirtTest, FrozenGuestsAreQueriedOnceAndDoNotHideTheOthers) {
  std::promise<void> thaw;
  UsageReader reader(
      [thawed = thaw.get_future().share()](virDomain*) {
        thawed.wait();
        return GuestUsage{.instance = 7};
      },
      std::chrono::milliseconds(20));
  // Late queries would keep the shared test host open for the next test, so they get no domain.
  const auto read = [&](Domain last) {
    std::map<VmId, Domain> guests;
    for (uint64_t vm = 1; vm <= UsageReader::kMaxLateQueries; ++vm) guests[VmId{vm}] = nullptr;
    if (last != nullptr) guests[VmId{99}] = std::move(last);
    return reader.Read(std::move(guests));
  };
  EXPECT_THAT(read(Find("test")), ElementsAre(Key(VmId{99})));
  EXPECT_EQ(reader.TakeUnresponsive().size(), UsageReader::kMaxLateQueries);
  EXPECT_THAT(read(Find("test")), ElementsAre(Key(VmId{99})));
  EXPECT_THAT(reader.TakeUnresponsive(), IsEmpty());
  thaw.set_value();
  while (read(nullptr)[kVm].instance != 7) std::this_thread::yield();
}

TEST_F(LibvirtTest, SamplerNoticesAChangedDefinition) {
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  DomainSampler sampler;
  Clock::time_point now;
  const auto sample = [&] {
    sampler.Sample(ListDomains(connection_.get(), 0).value(), now += std::chrono::minutes(1));
    return sampler.TakeChanged();
  };
  sample();
  sample();
  EXPECT_THAT(sample(), IsEmpty());
  virDomainSetMetadata(Find().get(), VIR_DOMAIN_METADATA_TITLE, "x", nullptr, nullptr,
                       VIR_DOMAIN_AFFECT_CONFIG);
  EXPECT_THAT(sample(), ElementsAre(kVm));
}

TEST_F(LibvirtTest, GuestTopologyFollowsTheSize) {
  Install(absl::StrReplaceAll(
      Template(), {{"<os>",
                    "<cpu><topology sockets='2' cores='4' threads='2'/><numa>"
                    "<cell id='0' cpus='0-7' memory='1' unit='GiB'/>"
                    "<cell id='1' cpus='8-15' memory='1' unit='GiB'/></numa></cpu><os>"}}));
  ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running");
  EXPECT_EQ(Xml("memory"), "65536");
  EXPECT_EQ(Xml("cpu/numa/cell[2]/@cpus"), "1");
  EXPECT_EQ(Xml("cpu/topology[@sockets=1 and @cores=1]/@threads"), "2");
}

TEST_F(LibvirtTest, PrefixMarksTheUuidAndIsReadBack) {
  Assignment run = Order(kRun, 1);
  run.mac_prefix = 0x0a1b;
  ASSERT_EQ(guest_.Step(run), "running");
  EXPECT_EQ(Xml("uuid"), "b11b0a1b-0000-8000-8000-000000000001");
  EXPECT_EQ(guest_.report().mac_prefix, 0x0a1b);
}

TEST(HostStateTest, OnlyLibvirtsDefaultLocationsAreLocal) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"<os/>", ""},
      {"<os firmware='efi'/>", "firmware variables"},
      {"<os firmware='efi'><loader stateless='yes'/></os>", ""},
      {"<os><nvram>/var/lib/libvirt/qemu/nvram/blixard-1_VARS.fd</nvram></os>",
       "firmware variables"},
      {"<os><nvram>/srv/vms/1.fd</nvram></os>", ""},
      {"<devices><tpm><backend type='emulator'/></tpm></devices>", "TPM keys"},
      {"<os firmware='efi'/><metadata><vm xmlns='urn:blixard:agent:1' portable='yes'/></metadata>",
       ""}};
  for (const auto& [elements, state] : cases) {
    const XmlDocument xml =
        XmlDocument::Parse("<domain><name>blixard-1</name>" + elements + "</domain>").value();
    EXPECT_EQ(DescribeLocalState(xml.root()), state) << elements;
  }
}

TEST(HostStateTest, DomainOfTheReleasedAgentWithoutItsTemplateHasChangedOnlyWithAnOverlay) {
  const auto changed = [](const std::string& more) {
    const std::string disk = "<disk><source file='/a'/><target dev='vda'/>" + more + "</disk>";
    return FindChangedDisk(
        XmlDocument::Parse("<domain><devices>" + disk + "</devices></domain>")->root());
  };
  EXPECT_EQ(changed(""), "");
  EXPECT_EQ(changed("<backingStore><source file='/b'/></backingStore>"), "vda: /a");
}

TEST(MigrationHostTest, IsTheUrisHostAlone) {
  EXPECT_EQ(MigrationHostOf("qemu+ssh://root@a.example:22/system"), "a.example");
  EXPECT_EQ(MigrationHostOf("qemu+tls://[fd00::1]:16514/system"), "[fd00::1]");
  EXPECT_EQ(MigrationHostOf("qemu+unix:///session?socket=/run/a"), "");
}

}  // namespace
}  // namespace blixard::agent
