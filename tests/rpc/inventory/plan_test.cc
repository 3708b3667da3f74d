// Covers what import_test.sh cannot reach on a new cluster: old feature levels and node agents.
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/node_plan.h"
#include "rpc/inventory/plan/vm_plan.h"
#include "rpc/proto/placement.pb.h"
#include "tests/rpc/inventory/fixtures.h"

namespace blixard::rpc::inventory {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

template <class Message>
Message Parse(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message));
  return message;
}

v1::Node Node(const std::string& fields) {
  return Parse<v1::Node>("capacity { vcpu_milli: 8000 memory_mib: 8192 } " + fields);
}

v1::Vm RunningVm(const std::string& fields) {
  return Parse<v1::Vm>(
      "vm_id: 1 resources { vcpu_milli: 4000 memory_mib: 1024 } status { desired: VM_STATE_RUNNING "
      "observed: VM_STATE_RUNNING } " +
      fields);
}

Plan PlanRows(const std::string& rows, const ClusterView& cluster,
              const VmImportOptions& options = {}) {
  return PlanVms(ReadOrFail("name,node,vcpu,memory,disk,state\n" + rows, Vms("own")), cluster,
                 options)
      .value();
}

template <class Message>
Message FirstRequest(const Plan& plan) {
  return std::get<Message>(plan.changes.at(0).requests.at(0));
}

TEST(NodePlanTest, LabelsBeyondTheLevelsLimitAreNamed) {
  Inventory inventory = ReadOrFail("name,vcpu,memory,zone\na,8,8,z\n");
  for (int i = 0; i < 300; ++i) inventory.items[0].labels.emplace_back(absl::StrCat("l", i), "");
  for (const auto& [level, limit] : {std::pair(2u, 64), std::pair(3u, 255)}) {
    const Plan plan = PlanNodes(inventory, {.level = level}, {});
    const v1::NodeTraits traits = FirstRequest<v1::RegisterNodeRequest>(plan).traits();
    EXPECT_EQ(traits.labels_size(), limit);
    EXPECT_TRUE(traits.labels().contains("zone"));
    EXPECT_EQ(traits.disk_unknown(), level == 3);
    EXPECT_THAT(Text(plan.warnings), HasSubstr("l298 l299): a"));
  }
}

TEST(NodePlanTest, AnUpdateWithoutPatchesRepeatsTheOperatorsAttributes) {
  v1::Node node = Node(
      "name: 'a' vms: 1 traits { cordoned: true taints { key: 't' } labels { key: 'k' value: 'v' } "
      "}");
  node.mutable_capacity()->set_disk_gib(100);
  const Plan plan = PlanNodes(ReadOrFail("name,vcpu,memory,zone,gpus\na,16,8,z,2\n"),
                              {.level = 2, .nodes = {node}}, {});
  const auto request = FirstRequest<v1::UpdateNodeRequest>(plan);
  EXPECT_EQ(plan.changes[0].text,
            "update a: 8 vCPU, 8 GiB memory, 100 GiB disk -> 16 vCPU, 8 GiB memory, 100 GiB disk; "
            "labels zone=z");
  EXPECT_EQ(request.capacity().disk_gib(), 100u);
  EXPECT_TRUE(request.traits().cordoned());
  EXPECT_EQ(request.traits().taints_size(), 1);
  EXPECT_EQ(request.traits().labels_size(), 2);
  EXPECT_THAT(Text(plan.warnings), HasSubstr("dropped new GPUs"));
}

TEST(NodePlanTest, LevelZeroDropsLabelsButNeverACordon) {
  const Plan plan =
      PlanNodes(ReadOrFail("name,vcpu,memory,zone,state\na,8,8,z,up\nb,8,8,z,down\n"), {}, {});
  EXPECT_FALSE(FirstRequest<v1::RegisterNodeRequest>(plan).has_traits());
  EXPECT_THAT(Text(plan.warnings), HasSubstr("level 0: labels zone=z: a"));
  EXPECT_THAT(plan.failures, ElementsAre(HasSubstr("need feature level 1")));
}

TEST(NodePlanTest, AnOfflineNodeWithoutASizeIsCordoned) {
  const Plan plan =
      PlanNodes(ReadOrFail(R"([{"node": "a", "status": "offline"}])", {.format = "proxmox"}),
                {.level = 3, .nodes = {Node("name: 'a'")}}, {});
  EXPECT_TRUE(FirstRequest<v1::PatchNodeRequest>(plan).cordoned());
  EXPECT_FALSE(FirstRequest<v1::PatchNodeRequest>(plan).has_capacity());
}

TEST(VmPlanTest, BelowLevel3ADiskDoesNotBlockItsNode) {
  const Plan plan = PlanRows("v,a,1,1,50,on\n", {.level = 2, .nodes = {Node("name: 'a'")}});
  EXPECT_EQ(FirstRequest<v1::CreateVmRequest>(plan).resources().disk_gib(), 0u);
  EXPECT_THAT(Text(plan.warnings), HasSubstr("dropped the disk size"));
}

TEST(VmPlanTest, AHostNameMatchesOnlyAnUnambiguousNode) {
  const ClusterView cluster = {
      .level = 3, .nodes = {Node("name: 'a.x'"), Node("name: 'b.x'"), Node("name: 'b.y'")}};
  const Plan plan =
      PlanRows("u,A,1,1,0,on\nv,b,1,1,0,on\nw,a.y,1,1,0,on\n", cluster, {.tenant = "blue"});
  const auto request = FirstRequest<v1::CreateVmRequest>(plan);
  EXPECT_EQ(request.node(), "a.x");
  EXPECT_EQ(request.tenant(), "blue");
  EXPECT_TRUE(request.runs());
  EXPECT_THAT(plan.failures, ElementsAre(HasSubstr("several nodes"), HasSubstr("not found")));
}

TEST(VmPlanTest, NeverMakesAnAgentStopOrRemoveAGuest) {
  const ClusterView cluster = {
      .level = 4,
      .nodes = {Node("name: 'a' status { incarnation: 1 }"), Node("name: 'b'")},
      .vms = {RunningVm("name: 'u' node_name: 'a'"), RunningVm("name: 'v' node_name: 'a'")}};
  const Plan plan = PlanRows("u,a,4,1,0,off\nv,b,4,1,0,on\n", cluster,
                             {.keep_stopped = true, .record_migrations = true});
  EXPECT_THAT(plan.changes, IsEmpty());
  EXPECT_THAT(plan.failures, ElementsAre(HasSubstr("an agent manages")));
  EXPECT_THAT(Text(plan.warnings), HasSubstr("kept the recorded state"));
}

TEST(ImportPlanTest, UpdatesNameTheObjectsThatWereRead) {
  const ClusterView cluster = {.level = 6,
                               .nodes = {Node("name: 'a' node_id: 3 version: 5")},
                               .vms = {RunningVm("name: 'v' node_name: 'a' version: 7")}};
  const auto node = FirstRequest<v1::PatchNodeRequest>(
      PlanNodes(ReadOrFail("name,vcpu,memory\na,16,8\n"), cluster, {}));
  EXPECT_EQ(node.precondition().id(), 3u);
  EXPECT_EQ(node.precondition().version(), 5u);

  const Plan plan = PlanRows("v,a,2,1,0,off\n", cluster, {.keep_stopped = true});
  EXPECT_EQ(FirstRequest<v1::PatchVmRequest>(plan).precondition().version(), 7u);
  const auto& stop = std::get<v1::SetVmStateRequest>(plan.changes[0].requests.at(1));
  EXPECT_EQ(stop.precondition().id(), 1u);
  EXPECT_EQ(stop.precondition().version(), 0u);  // the patch changes it
}

TEST(VmPlanTest, LifecycleFlagsNeedLevel4) {
  EXPECT_TRUE(
      absl::IsFailedPrecondition(PlanVms({}, {.level = 3}, {.keep_stopped = true}).status()));
  EXPECT_TRUE(
      absl::IsFailedPrecondition(PlanVms({}, {.level = 3}, {.record_migrations = true}).status()));
}

}  // namespace
}  // namespace blixard::rpc::inventory
