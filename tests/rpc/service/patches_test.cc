// Patches of nodes, VMs, tenants and groups, and what reads and watches show of them.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/replicated/store/change_feed.h"
#include "tests/rpc/service/stepped_service.h"

namespace blixard::rpc {
namespace {

class PatchesTest : public SteppedService {
 protected:
  v1::Node node() { return Read<v1::GetNodeRequest>("name: 'a'").node(); }
  v1::Vm vm() { return Read<v1::GetVmRequest>("name: 'v'").vm(); }
  std::string PatchNode(const std::string& text) {
    return Try<v1::PatchNodeRequest>("name: 'a' " + text);
  }
  std::string PatchVm(const std::string& text) {
    return Try<v1::PatchVmRequest>("name: 'v' " + text);
  }
};

constexpr char kHardware[] =
    "cells {vcpu_milli: 8 memory_mib: 8} cells {vcpu_milli: 8 memory_mib: 8} gpus {model: 'T4' "
    "count: 2}";

TEST_F(PatchesTest, NodeKeepsWhatIsNotNamed) {
  AddNode(
      "a",
      "overcommit {vcpu: 4000} labels {key: 'zone' value: 'n'} taints {key: 't'} cordoned: true");
  v1::NodeTraits expected = node().traits();
  (*expected.mutable_labels())["rack"] = "7";
  EXPECT_EQ(PatchNode("labels {key: 'rack' value: '7'}"), "");
  EXPECT_EQ(Text(node().traits()), Text(expected));
  EXPECT_EQ(
      PatchNode("remove_labels: ['zone', 'absent'] remove_taints: 't' overcommit {vcpu: 1000}"),
      "");
  EXPECT_EQ(Text(node().traits()), R"(labels { key: "rack" value: "7" } cordoned: true)");
  EXPECT_EQ(PatchNode("replace_traits {}"), "");
  EXPECT_EQ(Text(node().traits()), "cordoned: true");
}

TEST_F(PatchesTest, UpdateNodeLiftsACordonOnlyOnRequest) {
  AddNode("a");
  Must<v1::UpdateNodeRequest>("name: 'a' traits {cordoned: true}");
  Must<v1::UpdateNodeRequest>("name: 'a' traits {labels {key: 'rack' value: '7'}}");
  EXPECT_EQ(Text(node().traits()), R"(labels { key: "rack" value: "7" } cordoned: true)");
  Must<v1::UpdateNodeRequest>("name: 'a' traits {} cordoned: false");
  EXPECT_EQ(Text(node().traits()), "");
}

TEST_F(PatchesTest, UpdateNodeKeepsAnOmittedDisk) {
  AddNode("a");
  Must<v1::UpdateNodeRequest>("name: 'a' capacity {vcpu_milli: 8 memory_mib: 8 disk_gib: 50}");
  Must<v1::UpdateNodeRequest>("name: 'a' capacity {vcpu_milli: 9 memory_mib: 9}");
  EXPECT_EQ(Text(node().capacity()), "vcpu_milli: 9 memory_mib: 9 disk_gib: 50");
  Must<v1::UpdateNodeRequest>(
      "name: 'a' capacity {vcpu_milli: 9 memory_mib: 9} traits {disk_unknown: true}");
  EXPECT_EQ(Text(node().capacity()), "vcpu_milli: 9 memory_mib: 9");
}

TEST_F(PatchesTest, UpdateVmKeepsAnOmittedDisk) {
  AddNode("a");
  EXPECT_EQ(PatchNode("capacity {disk_gib: 50}"), "");
  Create("v");
  Must<v1::UpdateVmRequest>("name: 'v' resources {vcpu_milli: 4 memory_mib: 4 disk_gib: 20}");
  Must<v1::UpdateVmRequest>("name: 'v' resources {vcpu_milli: 5 memory_mib: 6}");
  EXPECT_EQ(Text(vm().resources()), "vcpu_milli: 5 memory_mib: 6 disk_gib: 20");
  EXPECT_EQ(PatchVm("resources {disk_gib: 0}"), "");
  EXPECT_EQ(Text(vm().resources()), "vcpu_milli: 5 memory_mib: 6");
}

TEST_F(PatchesTest, PatchesInFlightAllTakeEffect) {
  AddNode("a");
  Plan<v1::PatchNodeRequest>("name: 'a' capacity {vcpu_milli: 20}");
  Plan<v1::PatchNodeRequest>("name: 'a' capacity {memory_mib: 30}");
  Plan<v1::PatchTenantRequest>("tenant: 'default' quota {vms: 5 disk_gib: 1}");
  Plan<v1::PatchTenantRequest>("tenant: 'default' quota {gpu_milli: 0} remove_quota {disk_gib: 0}");
  Plan<v1::CreateVmRequest>(Vm("v", "labels {key: 'a'} needs {lifetime_s: 60}"));
  Plan<v1::PatchVmRequest>("name: 'v' labels {key: 'b'} resources {vcpu_milli: 5}");
  EXPECT_EQ(PatchVm("labels {key: 'c'} resources {memory_mib: 6}"), "");
  EXPECT_EQ(Text(node().capacity()), "vcpu_milli: 20 memory_mib: 30");
  EXPECT_EQ(Text(Read<v1::GetTenantRequest>("").tenant().quota()), "vms: 5 gpu_milli: 0");
  EXPECT_EQ(Text(vm().resources()), "vcpu_milli: 5 memory_mib: 6");
  EXPECT_EQ(Text(vm().needs()), "lifetime_s: 60");
  EXPECT_EQ(vm().labels_size(), 3);

  Plan<v1::DeleteVmRequest>("name: 'v'");
  Plan<v1::CreateVmRequest>(Vm("v"));
  EXPECT_EQ(PatchVm("labels {key: 'd'}"), "");
  EXPECT_EQ(vm().labels_size(), 1);
}

TEST_F(PatchesTest, AVersionHoldsUntilTheSpecChanges) {
  const auto at = [](const auto& object) {
    return absl::StrCat("if_version: ", object.version(), " ");
  };
  AddNode("a", kHardware);
  Must<v1::CreateGroupRequest>("name: 'g' rules {kind: APART}");
  const std::string of_node = at(node());
  const std::string of_group = at(Read<v1::ListGroupsRequest>("").groups(0));
  const std::string of_tenant = at(Read<v1::GetTenantRequest>("tenant: 'new'").tenant());
  Create("v", "labels {key: 'a'} needs {groups: 'g' lifetime_s: 9}");
  const std::string of_vm = at(vm());
  for (const char* expected : {"", "VERSION_MISMATCH"}) {
    EXPECT_EQ(PatchNode(of_node + "cordoned: true"), expected);
    EXPECT_EQ(PatchVm(of_vm + "remove_all_labels: true"), expected);
    EXPECT_EQ(Try<v1::PatchGroupRequest>(of_group + "name: 'g' rules {kind: SPREAD}"), expected);
    EXPECT_EQ(Try<v1::PatchTenantRequest>(of_tenant + "tenant: 'new' quota {vms: 1}"), expected);
  }
}

TEST_F(PatchesTest, AnInvalidResultChangesNothing) {
  AddNode("a", kHardware);
  Create("v");
  const std::string before = Text(node()) + Text(vm());
  for (const char* patch :
       {"capacity {vcpu_milli: 0}", "reserved {memory_mib: 17}", "even_cells: 4000000000",
        "gpus {model: 'T4' count: 4294967295}", "failed_gpus: 2", "failed_gpus: 99",
        "labels {key: 'a b'}", "tenants: 'a:b'", "cells {vcpu_milli: 1 memory_mib: 1}"}) {
    EXPECT_EQ(PatchNode(patch), "INVALID") << patch;
  }
  EXPECT_EQ(PatchVm("labels {key: 'a' value: '" + std::string(256, 'x') + "'}"), "INVALID");
  EXPECT_EQ(PatchVm("policy: 'none'"), "INVALID");
  EXPECT_EQ(PatchVm("labels {key: 'a'} groups: 'none'"), "NO_GROUP");
  EXPECT_EQ(status_.error_message(), R"(cannot update VM "v": group "none" not found)");
  EXPECT_EQ(Text(node()) + Text(vm()), before);
}

TEST_F(PatchesTest, ShrinkingSucceedsOverCapacityAndQuota) {
  AddNode("a");
  Create("v");
  EXPECT_EQ(PatchNode("capacity {vcpu_milli: 1}"), "");
  Must<v1::PatchTenantRequest>("tenant: 'default' quota {vcpu_milli: 1 memory_mib: 6}");
  EXPECT_TRUE(Write<v1::PatchVmRequest>("name: 'v' resources {vcpu_milli: 3 memory_mib: 5}")
                  .has_placement());
  EXPECT_TRUE(Write<v1::UpdateVmRequest>("name: 'v' resources {vcpu_milli: 2 memory_mib: 5}")
                  .has_placement());
  EXPECT_EQ(PatchVm("resources {memory_mib: 7}"), "QUOTA");
  EXPECT_NE(status_.error_message().find("memory"), std::string::npos) << status_.error_message();
}

TEST_F(PatchesTest, ResponsesAndReadsNameCellsAndGpus) {
  AddNode("a", kHardware);
  const std::string needs = "needs {cells: 1 gpus {count: 1}} ";
  EXPECT_EQ(Text(Create("v", needs + "node: 'a' runs: true cells: 1 gpus: 1").placement()),
            R"(vm_id: 1 node_id: 1 node_name: "a" cells: 1 gpus: 1)");
  EXPECT_EQ(vm().gpus(0), 1U);
  EXPECT_EQ(Text(node().cells(1).used()), "vcpu_milli: 4 memory_mib: 4");
  EXPECT_EQ(node().gpus(1).used_milli(), 1000U);
  EXPECT_EQ(
      Text(Write<v1::PlaceVmsRequest>("vms {" + Vm("w", "needs {gpus {count: 1}}}")).results(0)),
      R"(vm_id: 2 node_id: 1 node_name: "a" gpus: 0)");
  EXPECT_EQ(Text(Write<v1::PatchVmRequest>("name: 'v' resources {vcpu_milli: 9}").no_fit()),
            "nodes: 1 reasons { reason: REASON_NUMA_CELLS nodes: 1 }");
  EXPECT_EQ(Try<v1::CreateVmRequest>(Vm("x", needs + "node: 'a' runs: true gpus: 2")),
            "UNSUITABLE");
  EXPECT_EQ(Try<v1::CreateVmRequest>(Vm("x", needs + "node: 'a' runs: true gpus: [0, 1]")),
            "INVALID");
  EXPECT_EQ(Try<v1::CreateVmRequest>(Vm("x", needs + "gpus: 0")), "INVALID");
}

TEST_F(PatchesTest, HardwareChangesAroundTheVmsThatUseIt) {
  AddNode("a", kHardware);
  Create("v");
  EXPECT_EQ(PatchNode("gpus {model: 'L4' count: 2} failed_gpus: 2"), "");
  EXPECT_EQ(
      PatchNode("gpus {model: 'T4' count: 1} capacity {memory_mib: 32} reserved {vcpu_milli: 2}"),
      "");
  EXPECT_EQ(Text(node().gpus(1)), R"(model: "L4" failed: true)");
  EXPECT_EQ(Text(node().cells(0).allocatable()), "vcpu_milli: 7 memory_mib: 16");
  EXPECT_EQ(PatchVm("gpus {count: 1 models: 'L4'}"), "");
  EXPECT_EQ(vm().gpus(0), 2U);
  EXPECT_EQ(PatchNode("remove_gpus: 'L4'"), "UNSUITABLE");
  EXPECT_EQ(PatchNode("remove_gpus: 'T4'"), "UNSUITABLE");
  EXPECT_EQ(PatchNode("replace_traits {}"), "UNSUITABLE");
  EXPECT_EQ(status_.error_message().find("cannot remove or replace GPU 2"), 0U);
  EXPECT_EQ(PatchVm("gpus {}"), "");
  EXPECT_EQ(PatchNode("remove_gpus: ['T4', 'L4'] even_cells: 0 reserved {vcpu_milli: 0}"), "");
  EXPECT_FALSE(node().has_traits());
}

TEST_F(PatchesTest, ViolationsFollowMembersLabelsAndRules) {
  const auto violations = [&] { return Read<v1::ListViolationsRequest>("").violations(); };
  AddNode("a", "labels {key: 'zone' value: 's'}");
  AddNode("b", "labels {key: 'zone' value: 'n'}");
  Must<v1::CreateGroupRequest>("name: 'g' rules {kind: APART key: 'zone'}");
  Create("v", "node: 'a'");
  Create("w", "node: 'b' needs {groups: 'g'}");
  EXPECT_EQ(PatchVm("groups: 'g'"), "");
  EXPECT_TRUE(violations().empty());
  EXPECT_EQ(PatchNode("labels {key: 'zone' value: 'n'}"), "");
  ASSERT_EQ(violations().size(), 1);
  EXPECT_EQ(Text(violations()[0].domains(0)), R"(domain: "n" members: 2)");
  EXPECT_EQ(Read<v1::ListGroupsRequest>("").groups(0).violated_rules(), 1U);
  EXPECT_EQ(Try<v1::PatchGroupRequest>("name: 'g' remove_all: true"), "INVALID");
  Must<v1::PatchGroupRequest>(
      "name: 'g' remove_rules {kind: APART key: 'zone'} rules {kind: APART}");
  EXPECT_TRUE(violations().empty());
  EXPECT_EQ(PatchVm("remove_groups: 'g'"), "");
  EXPECT_EQ(Read<v1::ListGroupsRequest>("").groups(0).members(), 1U);
}

TEST_F(PatchesTest, ChangesSayWhatChanged) {
  using Change = scheduler::StateChange;
  AddNode("a");
  for (const char* patch : {"cordoned: true", "cordoned: false", "labels {key: 'a'}"})
    PatchNode(patch);
  Create("v");
  PatchVm("labels {key: 'a'} resources {vcpu_milli: 1}");
  std::vector<int> details;
  machine_.ReadChanges({}, [&](const Change& change) {
    details.push_back(change.details);
    return true;
  });
  EXPECT_EQ(details, (std::vector<int>{Change::kAdded, Change::kCordoned, Change::kUncordoned,
                                       Change::kLabels, Change::kAdded,
                                       Change::kLabels | Change::kResources}));
}

TEST_F(SteppedService, AGangIsLoggedInRequestOrderAfterASearch) {
  AddNode("a");
  AddNode("b");
  const auto placed = Write<v1::PlaceVmsRequest>(
      "at_least: 4 like {resources {vcpu_milli: 12 memory_mib: 12}} vms {" + Vm("v") + "} vms {" +
      Vm("w") + "} vms {name: 'x'} vms {name: 'y'}");
  ASSERT_EQ(placed.results_size(), 4);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(placed.results(i).vm_id(), i + 1U);
  EXPECT_FALSE(placed.has_no_fit());
}

TEST_F(PatchesTest, ReplacementKeepsNewerAttributesWhileTheirHardwareRemains) {
  AddNode("a", absl::StrCat(kHardware, " gpus {model: 'L4' count: 1} gpu_cells: [0, 1, 1] ",
                            "cell_resources {name: 'vf' amounts: [4, 4]}"));
  ASSERT_TRUE(Create("v", "needs {others {name: 'vf' amount: 1}}").has_placement());
  const auto gpu_cells = [&] { return absl::StrJoin(node().traits().gpu_cells(), ","); };
  const std::string gpus = "gpus {model: 'L4' count: 1} gpus {model: 'T4' count: 1}";
  EXPECT_EQ(PatchNode("even_cells: 2 replace_traits {" + gpus + "}"), "");
  EXPECT_EQ(gpu_cells(), "1,0");
  EXPECT_EQ(PatchNode(absl::StrCat("replace_traits {", kHardware, "}")), "");
  EXPECT_EQ(gpu_cells(), "");  // the second T4 is new
  EXPECT_EQ(node().traits().cell_resources_size(), 1);
  EXPECT_EQ(PatchNode("replace_traits {}"), "UNSUITABLE");
  Must<v1::DeleteVmRequest>("name: 'v'");
  EXPECT_EQ(PatchNode("replace_traits {}"), "");
  EXPECT_FALSE(node().has_traits());
}

}  // namespace
}  // namespace blixard::rpc
