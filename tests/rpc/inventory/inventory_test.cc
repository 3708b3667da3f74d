#include "rpc/inventory/inventory.h"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "rpc/inventory/changes.h"
#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

using ::blixard::raft::IsOk;
using ::blixard::raft::StatusIs;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class InventoryTest : public ::testing::Test {
 protected:
  absl::StatusOr<Inventory> Read(const std::string& text, const InventoryFormat& format) const {
    const std::string path = directory_.path() + "/list";
    std::ofstream(path) << text;
    return ReadInventory(path, format);
  }

  // "name vcpu_milli memory_mib disk_gib node" of each row.
  static std::vector<std::string> Shown(const absl::StatusOr<Inventory>& inventory) {
    std::vector<std::string> rows;
    EXPECT_THAT(inventory, IsOk());
    if (!inventory.ok()) return rows;
    for (const InventoryRow& row : inventory->rows) {
      rows.push_back(row.name + " " + std::to_string(row.size.vcpu_milli()) + " " +
                     std::to_string(row.size.memory_mib()) + " " +
                     (row.has_disk ? std::to_string(row.size.disk_gib()) : "-") + " " + row.node);
    }
    return rows;
  }

  void ExpectRefused(const std::string& text, const std::string& what) const {
    EXPECT_THAT(Read(text, NodeFormat("own")),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(what)));
  }

  const VolatileDirectory directory_;
};

TEST_F(InventoryTest, OnesOwnListHasItsColumnsInAnyOrder) {
  EXPECT_THAT(Shown(Read("Memory;name;vCPU;rack\n16;a;8;7\n1,5;b c;0,5;7\n", NodeFormat("own"))),
              ElementsAre("a 8000 16384 - ", "b-c 500 1536 - "));
  InventoryFormat format = NodeFormat("own");
  ASSERT_THAT(SetColumn("memory=RAM:MiB", format), IsOk());
  ASSERT_THAT(SetColumn("name=Host name", format), IsOk());
  EXPECT_THAT(Shown(Read("Host name,vcpu,RAM,disk\na,8,1000,100G\n", format)),
              ElementsAre("a 8000 1000 100 "));
  for (const char* wrong : {"memory", "memory=", "ram=RAM", "vcpu=Cores:GiB"}) {
    EXPECT_THAT(SetColumn(wrong, format),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(wrong)));
  }
}

TEST_F(InventoryTest, RvtoolsHostsAndRunningVms) {
  EXPECT_THAT(Shown(Read("Host,Datacenter,# CPU,Cores per CPU,# Cores,# Memory\n"
                         "esx1.example.com,dc,2,16,32,524155\n",
                         NodeFormat("rvtools"))),
              ElementsAre("esx1.example.com 32000 524155 - "));
  const auto vms = Read(
      "VM,Powerstate,Template,CPUs,Memory,Total disk capacity MiB,Host\n"
      "web 1 (old),poweredOn,False,4,8192,102401,esx1.example.com\n"
      "golden,poweredOff,True,2,4096,10240,esx1.example.com\n",
      VmFormat("rvtools"));
  EXPECT_THAT(Shown(vms), ElementsAre("web-1-old 4000 8192 101 esx1.example.com"));
  EXPECT_EQ(vms->left_out, 1u);
}

TEST_F(InventoryTest, WhatKubectlPrints) {
  EXPECT_THAT(
      Shown(Read(R"({"kind": "List", "items": [{"metadata": {"name": "n1"}, "status": {"capacity":
                 {"cpu": "8", "memory": "32784736Ki", "ephemeral-storage": "103079844Ki"}}}]})",
                 NodeFormat("kubectl"))),
      ElementsAre("n1 8000 32017 99 "));
  const auto vms = Read(
      R"([{"metadata": {"name": "v1"}, "spec": {"domain": {"cpu": {"cores": 2},
          "memory": {"guest": "4Gi"}}}, "status": {"nodeName": "n1", "phase": "Running"}},
          {"metadata": {"name": "v2"}, "spec": {"domain": {"cpu": {"cores": 2},
          "memory": {"guest": "4Gi"}}}, "status": {"nodeName": "n1", "phase": "Succeeded"}}])",
      VmFormat("kubectl"));
  EXPECT_THAT(Shown(vms), ElementsAre("v1 2000 4096 - n1"));
  EXPECT_EQ(vms->left_out, 1u);
}

TEST_F(InventoryTest, WhatIsWrongIsNamedWithItsPlace) {
  ExpectRefused("name,vcpu,memory\na,8,16\nb,eight,16\n", "list:3: vcpu: want a vCPU count");
  ExpectRefused("name,vcpu,memory\na,8,0\n", "list:2: memory: want a memory size");
  ExpectRefused("name,vcpu,memory\na,8,99999999999T\n", "list:2: memory");
  ExpectRefused("name,vcpu\na,8\n", "memory");
  ExpectRefused("name,vcpu,memory\n***,8,16\n", "list:2: name: want a name with ASCII letters");
  ExpectRefused("name,vcpu,memory\na b,8,16\na-b,8,16\n",
                "list:3: name: want a unique name (it normalizes to a-b, like the name at");
  ExpectRefused(R"([{"name": "a", "vcpu": 8}])",
                "item 1: memory: want a string or a number, got none");
  ExpectRefused(R"({"nodes": []})", "an \"items\" array");
  ExpectRefused(R"([{"name": )", "invalid JSON");
}

TEST(DeriveNameTest, NamesStayWithinWhatTheClusterTakes) {
  EXPECT_EQ(DeriveName("esx-1.example.com"), "esx-1.example.com");
  EXPECT_EQ(DeriveName(" Büro  (Süd) "), "B-ro-S-d");
  EXPECT_EQ(DeriveName("=cmd|' /C calc'!A1"), "cmd-C-calc-A1");
  EXPECT_EQ(DeriveName(std::string(62, 'a') + "- b"), std::string(62, 'a'));
  EXPECT_EQ(DeriveName("中文"), "");
}

InventoryRow Row(const std::string& name, uint32_t vcpu_milli, const std::string& node = "") {
  InventoryRow row = {.where = "list:2", .name = name};
  row.size.set_vcpu_milli(vcpu_milli);
  row.size.set_memory_mib(1024);
  row.node = node;
  return row;
}

TEST(ChangesTest, OnlyWhatDiffersChanges) {
  v1::ListNodesResponse known;
  v1::Node& node = *known.add_nodes();
  node.set_name("a");
  *node.mutable_capacity() = Row("a", 8000).size;
  node.mutable_capacity()->set_disk_gib(100);
  const NodeChanges changes = FindChanges({Row("a", 8000), Row("b", 4000)}, known);
  EXPECT_EQ(changes.unchanged, 1u) << "the file knows no disk: it stays";
  ASSERT_EQ(changes.create.size(), 1u);
  EXPECT_EQ(changes.create[0].text, "register b: 4 vCPU, 1 GiB memory, 0 GiB disk");
  const NodeChanges grown = FindChanges({Row("a", 16000)}, known);
  ASSERT_EQ(grown.update.size(), 1u);
  EXPECT_EQ(grown.update[0].request.capacity().disk_gib(), 100u);
  EXPECT_EQ(grown.update[0].text,
            "update a: 8 vCPU, 1 GiB memory, 100 GiB disk -> 16 vCPU, 1 GiB memory, 100 GiB disk");
}

TEST(ChangesTest, AVmElsewhereIsForAPerson) {
  v1::ListVmsResponse known;
  v1::Vm& vm = *known.add_vms();
  vm.set_name("web");
  vm.set_node_name("a");
  *vm.mutable_resources() = Row("web", 8000).size;
  EXPECT_EQ(FindChanges({Row("web", 8000, "a")}, known, "").unchanged, 1u);
  EXPECT_EQ(FindChanges({Row("web", 1000, "a")}, known, "").update.size(), 1u);
  const VmChanges moved =
      FindChanges({Row("web", 8000, "b"), Row("new", 1000, "b")}, known, "blue");
  EXPECT_THAT(moved.troubles,
              ElementsAre(HasSubstr("list:2: VM \"web\" runs on b but is recorded on a")));
  ASSERT_EQ(moved.create.size(), 1u);
  EXPECT_TRUE(moved.create[0].request.runs());
  EXPECT_EQ(moved.create[0].request.node(), "b");
  EXPECT_EQ(moved.create[0].request.tenant(), "blue");
}

}  // namespace
}  // namespace blixard::rpc
