// Covers what import_test.sh cannot reach on a new cluster: limits and node agents.
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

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

TEST(NodePlanTest, LabelsBeyondTheLimitAreNamed) {
  Inventory inventory = ReadOrFail("name,vcpu,memory,zone\na,8,8,z\n");
  for (int i = 0; i < 300; ++i) inventory.items[0].labels.emplace_back(absl::StrCat("l", i), "");
  const Plan plan = PlanNodes(inventory, {}, {});
  const v1::NodeTraits traits = FirstRequest<v1::RegisterNodeRequest>(plan).traits();
  EXPECT_EQ(traits.labels_size(), 255);
  EXPECT_TRUE(traits.labels().contains("zone"));
  EXPECT_TRUE(traits.disk_unknown());
  EXPECT_THAT(Text(plan.warnings), HasSubstr("l298 l299): a"));
}

TEST(NodePlanTest, AnOfflineNodeWithoutASizeIsCordoned) {
  const Plan plan =
      PlanNodes(ReadOrFail(R"([{"node": "a", "status": "offline"}])", {.format = "proxmox"}),
                {.nodes = {Node("name: 'a'")}}, {});
  EXPECT_TRUE(FirstRequest<v1::PatchNodeRequest>(plan).cordoned());
  EXPECT_FALSE(FirstRequest<v1::PatchNodeRequest>(plan).has_capacity());
}

TEST(VmPlanTest, AHostNameMatchesOnlyAnUnambiguousNode) {
  const ClusterView cluster = {
      .nodes = {Node("name: 'a.x'"), Node("name: 'b.x'"), Node("name: 'b.y'")}};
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
      .nodes = {Node("name: 'a' status { incarnation: 1 }"), Node("name: 'b'")},
      .vms = {RunningVm("name: 'u' node_name: 'a'"), RunningVm("name: 'v' node_name: 'a'")}};
  const Plan plan = PlanRows("u,a,4,1,0,off\nv,b,4,1,0,on\n", cluster,
                             {.keep_stopped = true, .record_migrations = true});
  EXPECT_THAT(plan.changes, IsEmpty());
  EXPECT_THAT(plan.failures, ElementsAre(HasSubstr("an agent manages")));
  EXPECT_THAT(Text(plan.warnings), HasSubstr("kept the recorded state"));
}

TEST(ImportPlanTest, UpdatesNameTheObjectsThatWereRead) {
  const ClusterView cluster = {.nodes = {Node("name: 'a' node_id: 3 version: 5")},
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

}  // namespace
}  // namespace blixard::rpc::inventory
