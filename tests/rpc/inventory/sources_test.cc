#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/inventory/sources/quantity.h"
#include "tests/rpc/inventory/fixtures.h"

namespace blixard::rpc::inventory {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;

TEST(QuantityTest, ThousandthsSurviveRounding) {
  for (uint32_t milli = 1; milli < 20'000; ++milli) {
    const auto amount = ParseKubernetesQuantity(absl::StrCat(milli / 1000.0));
    ASSERT_EQ(ToUnits(amount, kMilli, ItemKind::kNode), milli);
    ASSERT_EQ(ToUnits(amount, kMilli, ItemKind::kVm), milli);
  }
  for (const char* const text : {"", "Gi", "-1", "nan", "1GiB"})
    EXPECT_FALSE(ParseKubernetesQuantity(text)) << text;
}

TEST(ColumnsTest, ByteCountsAreExactAndRoundTowardsLessCapacity) {
  const std::string text = R"([
    {"name": "a", "node": "n", "vcpu": 2, "memBytes": 4294967296, "diskBytes": 68719476736},
    {"name": "b", "node": "n", "vcpu": 2, "memBytes": 4294967297, "diskBytes": 68719476735}])";
  ReadOptions options = {.columns = {"memory=memBytes"}};
  EXPECT_THAT(Items(text, options), ElementsAre("a 2000 4096 64", "b 2000 4096 63"));
  options.kind = ItemKind::kVm;
  EXPECT_THAT(Items(text, options), ElementsAre("a 2000 4096 64 @n", "b 2000 4097 64 @n"));
}

TEST(ColumnsTest, UnitsComeFromTheValueTheFlagOrTheHeader) {
  const std::string text = "name,vcpu,RAM,RAM MB,disk\na,8,65536,2048,1T\n";
  EXPECT_THAT(Items(text, {.columns = {"memory=RAM MB"}}), ElementsAre("a 8000 2048 1024"));
  EXPECT_THAT(Items(text, {.columns = {"memory=RAM MB:KiB", "disk=disk:B"}}),
              ElementsAre("a 8000 2 1024"));
  EXPECT_THAT(Items(text, {.columns = {"memory=RAM:MB"}}), ElementsAre("a 8000 65536 1024"));
  EXPECT_THAT(Refusal(text, {.columns = {"memory=RAM"}}), HasSubstr("state the unit"));
}

TEST(ColumnsTest, NamedColumnsMustExistAndOthersAreReported) {
  const std::string text = "name,vcpu,memory,Row,Owner\na,8,1,7,me\n";
  const ReadOptions options = {.columns = {"label.row=Row"}};
  EXPECT_THAT(Items(text, options), ElementsAre("a 8000 1024 - row=7"));
  EXPECT_THAT(Text(ReadOrFail(text, options).warnings), HasSubstr("keeps one): Owner\n"));
  EXPECT_THAT(Refusal(text, {.columns = {"disk=Typo"}}), HasSubstr("no column \"Typo\""));
  for (const char* const flag : {"memory", "memory=", "ram=RAM", "vcpu=Cores:GiB", "label.=Row"}) {
    EXPECT_THAT(Refusal(text, {.columns = {flag}}), HasSubstr(absl::StrCat("got \"", flag, "\"")));
  }
}

TEST(ColumnsTest, DoubtfulSizesRefuseTheFileUntilFlagsSettleTheirUnits) {
  const std::string text = "name,vcpu,memory,disk\na,4,1GiB,1GiB\nb,4,4096,102400\n";
  EXPECT_THAT(Refusal(text),
              AllOf(HasSubstr("list:3: memory: \"4096\" is implausible as GiB"),
                    EndsWith("with --column 'memory=memory:UNIT' --column 'disk=disk:UNIT'")));
  EXPECT_THAT(
      Refusal(text, {.columns = {"memory=memory:MiB"}}),
      AllOf(HasSubstr("list:3: disk: \"102400\""), EndsWith("with --column 'disk=disk:UNIT'")));
  EXPECT_THAT(Items(text, {.columns = {"memory=memory:MiB", "disk=disk:MiB"}}),
              ElementsAre("a 4000 1024 1", "b 4000 4096 100"));
  EXPECT_THAT(Refusal("name,vcpu,Memory MB,disk\na,4,4096,100\n"), HasSubstr("'disk=disk:UNIT'"));
  EXPECT_THAT(Refusal(R"({"name": "a", "vcpu": 1, "spec": {"ram": 512}})",
                      {.columns = {"memory=spec.ram"}}),
              EndsWith("with --column 'memory=spec.ram:UNIT'"));
}

TEST(ColumnsTest, OtherBareSizesAreGib) {
  EXPECT_THAT(Items("name,vcpu,memory,disk\na,4,512,102400\nb,4,512MiB,20\nTotal,8,99999,1\n"),
              ElementsAre("a 4000 524288 102400", "b 4000 512 20"));
  EXPECT_THAT(Items("name,vcpu,Memory GB,disk\na,1,256,20\n"), ElementsAre("a 1000 262144 20"));
  EXPECT_THAT(Items("name,vcpu,Memory MB,disk\na,1,256,0\n"), ElementsAre("a 1000 256 0"));
}

TEST(ColumnsTest, TheMemorySettlesTheThousandsSeparatorOfItsRow) {
  EXPECT_THAT(Items("name,vcpu,Memory MB,Disk MB\na,4,4.096,102.400\nb,4,512,102.400\n"),
              ElementsAre("a 4000 4096 100", HasSubstr("unambiguous decimal separator")));
  EXPECT_THAT(Items("name;vcpu;Memory MB;Disk MB\na;4;4.096;102.400\nb;4;512;102.400\n"),
              ElementsAre("a 4000 4096 100", HasSubstr("unambiguous decimal separator")));
}

TEST(ColumnsTest, EveryStateColumnCounts) {
  const std::string hosts =
      "name,vcpu,memory,PowerState,State,ConnectionState\na,1,1,PoweredOn,up,Connected\n"
      "b,1,1,PoweredOn,Maintenance,\nc,1,1,PoweredOn,-,Maintenance\nd,1,1,PoweredOff,up,"
      "Connected\n";
  EXPECT_THAT(Items(hosts), ElementsAre("a 1000 1024 -", "b 1000 1024 - stopped",
                                        "c 1000 1024 - stopped", "d 1000 1024 - stopped"));
  EXPECT_THAT(Items(hosts, {.columns = {"state=PowerState"}}), Contains("b 1000 1024 -"));
  EXPECT_THAT(
      Items("name,node,vcpu,memory,powerstate,status\na,n,1,1,on,offline\nb,n,1,1,off,template\n",
            Vms("own")),
      ElementsAre("a 1000 1024 - @n stopped", "b 1000 1024 - @n template"));
}

TEST(ColumnsTest, AnUnknownStateFailsItsItem) {
  const std::string text = "name,node,vcpu,memory,state\na,n,1,1,Ohio\ntotal,n,1,1,SHUT OFF\n";
  ReadOptions options = Vms("own");
  EXPECT_THAT(Items(text, options), ElementsAre(HasSubstr("list:2: state: unknown state \"Ohio\""),
                                                "total 1000 1024 - @n stopped"));
  options.columns = {"state=state"};
  EXPECT_THAT(Items(text, options).at(0), HasSubstr("unknown state \"Ohio\""));
  EXPECT_THAT(Refusal("name,vcpu,memory,status\na,1,1,decommissioning\n"),
              HasSubstr("unknown state"));
}

TEST(ColumnsTest, AnUnknownStateInANamedColumnCordonsAHost) {
  EXPECT_THAT(
      Items("name,vcpu,memory,phase\na,1,1,Decommissioning\n", {.columns = {"state=phase"}}),
      ElementsAre("a 1000 1024 - stopped"));
}

TEST(ColumnsTest, ATotalsRowWithACountIsNoHost) {
  for (const std::string count : {"2", "3 hosts", "-"}) {
    EXPECT_THAT(
        Items("rack,name,vcpu,memory\nr,7,1,1\nSoMa,10.0.0.7,1,1\nTotal," + count + ",2,2\n"),
        ElementsAre("7 1000 1024 - rack=r", "10.0.0.7 1000 1024 - rack=SoMa",
                    HasSubstr("may be a totals row")));
  }
}

TEST(ColumnsTest, AnUnreadableFlagOrGpuCountFailsItsItem) {
  EXPECT_THAT(Items("name,vcpu,memory,maintenance,gpus\na,1,1,x,\nb,1,1,,2x T4\nc,1,1,no,2\n"),
              ElementsAre(HasSubstr("maintenance: want true or false"),
                          HasSubstr("gpus: want a whole number"), "c 1000 1024 - gpu::2"));
  EXPECT_THAT(Refusal("name,node,vcpu,memory,template\na,n,1,1,ja\n", Vms("own")),
              HasSubstr("template: want true or false"));
}

TEST(ColumnsTest, OnlyItsNameMakesARowATotal) {
  EXPECT_THAT(
      Items("zone,name,vcpu,memory,load\nSoMa,a,1,1,average\nSoMa,short,1\nx,Grand Total,1,1,\n"
            "Total:,,1,1,\nx,Rack 1 Ergebnis,1,1,\n,Sum\n"),
      ElementsAre("a 1000 1024 - zone=SoMa", HasSubstr("list:3: the row starting with")));
}

TEST(RvtoolsTest, AllHeaderStylesGiveTheSameItems) {
  for (const std::string header :
       {"Host,Datacenter,in Maintenance Mode,# Cores,# Memory",
        "vHostName,vHostDatacenter,vHostinMaintenanceMode,vHostNumCpuCores,vHostMemorySize"}) {
    EXPECT_THAT(Items(header + "\na,dc,False,32,524155\nb,,WAHR,8,1024\nc,,maybe,8,1024\n",
                      {.format = "rvtools"}),
                ElementsAre("a 32000 524155 - datacenter=dc", "b 8000 1024 - stopped",
                            HasSubstr("want true or false")));
  }
  for (const std::string header :
       {"VM,Powerstate,Template,CPUs,Memory,Total disk capacity MiB,Host",
        "VM,Powerstate,Template,CPUs,Memory,Provisioned MB,Host",
        "vInfoVMName,vInfoPowerstate,vInfoTemplate,vInfoCPUs,vInfoMemory,vInfoProvisioned,"
        "vInfoHost"}) {
    EXPECT_THAT(
        Items(header +
                  "\nweb,PoweredOn,False,4,\"8,192\",102401,a\nbase,poweredOff,True,2,4096,0,a\n",
              Vms("rvtools")),
        ElementsAre("web 4000 8192 101 @a", "base 2000 4096 0 @a template"));
  }
}

TEST(RvtoolsTest, RuleKindsPairWithTheirNames) {
  const std::vector<Item> vms = ReadOrFail(
                                    "VM;CPUs;Memory;Host;Cluster rule（s）;Cluster rule name(s)\n"
                                    "a;1;1;n;Anti Affinity;x, y\nb;1;1;n;VM Host, Affinity;x, y\n",
                                    Vms("rvtools"))
                                    .items;
  EXPECT_EQ(vms.at(0).rules.at(0).name, "x, y");
  EXPECT_EQ(vms.at(1).rules.at(0).name, "y");
  EXPECT_EQ(vms.at(1).rules.at(0).kind, v1::GroupRule::TOGETHER);
  EXPECT_THAT(vms.at(1).warnings,
              ElementsAre(HasSubstr("dropped DRS rule \"x\""), HasSubstr("no state")));
}

TEST(KubernetesTest, NodesKeepAllocatableAmountsLabelsTaintsAndGpus) {
  const std::string text = R"({"kind": "Node",
    "metadata": {"name": "n", "labels": {"topology.kubernetes.io/zone": "z",
                                         "nvidia.com/gpu.product": "A30"}},
    "spec": {"taints": [{"key": "db", "value": "x", "effect": "PreferNoSchedule"},
                        {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}]},
    "status": {"capacity": {"cpu": "8", "memory": "32Gi"},
               "allocatable": {"cpu": "7910m", "memory": "32784736Ki", "ephemeral-storage": "100G",
                               "nvidia.com/gpu": "2", "intel.com/vf": "1k", "pods": "110"}}})";
  EXPECT_THAT(Items(text, {.format = "kubectl"}),
              ElementsAre("n 7910 32016 93 stopped zone=z topology.kubernetes.io/zone=z "
                          "nvidia.com/gpu.product=A30 gpu:A30:2"));
  const Item node = ReadOrFail(text, {.format = "kubectl"}).items.at(0);
  ASSERT_EQ(node.taints.size(), 1u);
  EXPECT_TRUE(node.taints[0].only_if_need_be());
  EXPECT_EQ(node.extended_resources.at("intel.com/vf"), 1000u);
  EXPECT_THAT(node.warnings, Contains("dropped resource \"pods\""));
  EXPECT_THAT(Refusal(text, Vms("kubectl")), HasSubstr("found no VMs"));
}

TEST(KubeVirtTest, InstancesSupersedeTheirVirtualMachines) {
  const std::string text = R"([
    {"metadata": {"name": "a"}, "status": {"ready": true}, "spec": {"template": {"spec": {}}}},
    {"metadata": {"name": "a"}, "status": {"phase": "Running", "nodeName": "n"},
     "spec": {"domain": {"cpu": {"sockets": 2, "cores": 3, "threads": 2},
       "memory": {"guest": "4Gi"}, "resources": {"requests": {"memory": "1Gi"}},
       "devices": {"gpus": [{"deviceName": "nvidia.com/A30"}]}}}},
    {"metadata": {"name": "b"}, "status": {"phase": "Scheduling"},
     "spec": {"domain": {"resources": {"requests": {"cpu": "1500m", "memory": "1G"}}}}},
    {"metadata": {"name": "c"}, "status": {"printableStatus": "Stopped"},
     "spec": {"template": {"spec": {"domain": {"memory": {"guest": "1Gi"}}}}}},
    {"metadata": {"name": "d"}, "status": {"ready": true}, "spec": {"template": {"spec": {}}}}])";
  EXPECT_THAT(Items(text, Vms("kubectl")),
              ElementsAre("a 12000 4096 - @n gpu:A30:1", "b 2000 954 - pending",
                          "c 1000 1024 - stopped", HasSubstr("kubectl get vm,vmi")));
}

TEST(OpenStackTest, DownAndDisabledHypervisorsAreUnschedulable) {
  EXPECT_THAT(Items("Hypervisor Hostname,State,vCPUs Used,vCPUs,Memory MB Used,Memory "
                    "MB\na,up,1,8,1,2048\nb,down,0,8,0,2048\n",
                    {.format = "openstack"}),
              ElementsAre("a 8000 2048 -", "b 8000 2048 - stopped"));
  EXPECT_THAT(Items(R"({"hypervisors": [{"hypervisor_hostname": "a", "state": "up",
    "status": "disabled", "vcpus": 8, "memory_mb": 2048, "local_gb": 90}]})",
                    {.format = "openstack"}),
              ElementsAre("a 8000 2048 90 stopped"));
  EXPECT_THAT(Refusal("Hypervisor Hostname,State\na,up\n", {.format = "openstack"}),
              HasSubstr("2.87"));
}

TEST(OpenStackTest, ServersGetTheirSizeFromTheirFlavor) {
  ReadOptions options = Vms("openstack");
  EXPECT_THAT(Items(R"({"servers": [{"name": "a", "status": "PAUSED", "OS-EXT-SRV-ATTR:host": "n",
    "image": "", "metadata": {"k": "v"},
    "flavor": {"vcpus": 2, "ram": 512, "disk": 9, "extra_specs": {"resources:VGPU": "1"}}}]})",
                    options),
              ElementsAre("a 2000 512 0 @n k=v gpu::1"));
  const std::string servers =
      "Name,Status,Flavor,Host,Properties\na,ACTIVE,s,n,\"{'k': 'v, w', 'l': "
      "'x'}\"\nb,SHUTOFF,s,n,k='v'\n";
  EXPECT_THAT(Refusal(servers, options), HasSubstr("pass --flavors"));
  options.flavors = File{.bytes = "ID,Name,RAM,Disk,Ephemeral,VCPUs\n7,s,2048,20,5,1\n"};
  EXPECT_THAT(Items(servers, options), ElementsAre("a 1000 2048 25 @n flavor=s k=v, w l=x",
                                                   "b 1000 2048 25 @n stopped flavor=s k=v"));
}

TEST(ProxmoxTest, OneResourceListHasNodesAndGuests) {
  const std::string text = R"({"data": [{"type": "storage", "node": "p", "maxdisk": 1},
    {"type": "node", "node": "p", "status": "online", "hastate": "maintenance", "maxcpu": 8,
     "maxmem": 34359738368, "maxdisk": 100861726720},
    {"type": "lxc", "vmid": 101, "name": "dns", "node": "p", "status": "running", "maxcpu": 0.5,
     "maxmem": 536870912, "maxdisk": 8589934592, "tags": "a;b"},
    {"type": "qemu", "vmid": 900, "node": "p", "status": "stopped", "template": 1, "maxcpu": 1,
     "maxmem": 1073741824}]})";
  EXPECT_THAT(Items(text, {.format = "proxmox"}), ElementsAre("p 8000 32768 - stopped"));
  EXPECT_THAT(Items(text, Vms("proxmox")),
              ElementsAre("dns 500 512 8 @p type=lxc tag/a=true tag/b=true",
                          "900 1000 1024 - @p template"));
}

}  // namespace
}  // namespace blixard::rpc::inventory
