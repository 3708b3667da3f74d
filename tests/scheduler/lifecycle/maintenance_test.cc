// Rolling maintenance.
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"

#include <algorithm>
#include <string>
#include <vector>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Event = calls::Body::MaintenanceEvent;
using Progress = stored::Maintenance::Node;

class MaintenanceTest : public LifecycleTest {
 protected:
  MaintenanceTest() {
    for (const char letter : std::string("abcd"))
      AddHost({letter}, {"rack", letter == 'b' ? "1" : "2"});
    for (const char* vm : {"vm-a", "vm-b", "vm-c"}) Boot(vm, {.vcpus = 4});
  }
  void AddHost(const std::string& name, const Label& label) {
    Do(calls::AddNode({.name = name, .capacity = Size(8), .labels = {label}}));
    hosts[name] = {};
    Wait(2);
  }
  std::vector<std::string> NodesIn(uint64_t id, Progress::Phase phase) const {
    std::vector<std::string> names;
    for (const Progress& node : Op(id).maintenance().nodes()) {
      if (node.phase() == phase) names.push_back(node.name());
    }
    return names;
  }
  void Await(uint64_t id, Progress::Phase phase) {
    for (int i = 0; i < 100 && NodesIn(id, phase).empty(); ++i) Wait(1);
    ASSERT_THAT(NodesIn(id, phase), testing::Not(IsEmpty())) << Op(id).reason();
  }
  std::string Cordoned() const {
    std::string letters;
    for (const char* node : {"a", "b", "c", "d"})
      letters += state().ledger().fleet().is_cordoned(IdOf(node)) ? node : "";
    return letters;
  }
  void Finish(uint64_t id, Operation::State state = Operation::SUCCEEDED) {
    for (int i = 0; i < 2000 && (Op(id).state() == Operation::RUNNING ||
                                 Op(id).state() == Operation::CANCELLING);
         ++i)
      Wait(1);
    EXPECT_EQ(Op(id).state(), state) << Op(id).reason();
  }
};

TEST_F(MaintenanceTest, RebootsEveryHostWithoutRestartingOrFencing) {
  Do(calls::Configure([](stored::Settings& settings) { settings.set_lease_seconds(10); }));
  hosts.SetTransferSeconds(2);
  Do(calls::SetCordoned("d", true));
  const uint64_t id = Do(calls::Maintain());
  ExpectRefused(calls::Maintain(), OutcomeCode::kUnsuitable, "already maintaining");
  while (Op(id).state() == Operation::RUNNING && !Op(id).blocked()) {
    Wait(1);
    ASSERT_FALSE(NextToFence());
  }
  Finish(id);
  EXPECT_THAT(hosts.maintained(), ElementsAre("a", "b", "c", "d"));
  EXPECT_EQ(Cordoned(), "d");
  for (const char* vm : {"vm-a", "vm-b", "vm-c"}) EXPECT_EQ(hosts.starts(vm), 1);
}

TEST_F(MaintenanceTest, ChangesNothingUnlessEveryNodeCanBeEmptied) {
  Boot("stuck", {.node = "d", .pinned = true});
  const uint64_t id = Do(calls::Maintain());
  Finish(id, Operation::FAILED);
  EXPECT_THAT(Op(id).reason(), HasSubstr(R"(node "d" cannot be emptied: VM default/stuck)"));
  EXPECT_EQ(hosts.transfers(), 0U);
  EXPECT_EQ(Cordoned(), "");
  ExpectRefused(calls::Maintain({.domain = "row"}), OutcomeCode::kBadArgument, "lacks the label");
  ExpectRefused(calls::Maintain({.parallel = 65}), OutcomeCode::kBadArgument, "parallel");
}

TEST_F(MaintenanceTest, FinishesOneDomainBeforeTheNext) {
  Do(calls::Configure([](stored::Settings& settings) { settings.set_host_settle_seconds(0); }));
  const uint64_t id = Do(calls::Maintain({.parallel = 2, .domain = "rack", .runs_command = false}));
  for (const std::vector<std::string>& nodes : {std::vector<std::string>{"b"}, {"a", "c"}, {"d"}}) {
    Wait(30);
    ASSERT_EQ(NodesIn(id, Progress::AWAITING_CONFIRMATION), nodes);
    EXPECT_NE(Try(calls::SetCordoned(nodes[0], false)).code, OutcomeCode::kOk);
    for (const std::string& node : nodes) Do(calls::Steer(Event::CONFIRM, node));
  }
  Finish(id);
}

TEST_F(MaintenanceTest, FenceOfTheLeadersHostNeedsALinkBetweenTheOtherVoters) {
  for (const char* node : {"1", "2"}) AddHost(node, {std::string(kReplicaLabel), node});
  Replicas replicas = {{.id = "1"}, {.id = "2"}, {.id = "3"}};
  const auto check = [&](const char* node) {
    return CheckQuorumToFence(state().ledger().fleet(), table(), replicas, IdOf(node));
  };
  EXPECT_EQ(check("1"), "");
  replicas[2].has_broken_link = true;
  EXPECT_THAT(check("1"), testing::HasSubstr("replica 3 cannot reach another voter"));
  EXPECT_EQ(check("2"), "");
}

TEST_F(MaintenanceTest, HostsOfReplicasGoSinglyAndOnlyWhileTheClusterIsHealthy) {
  const std::string label(kReplicaLabel);
  for (const char* node : {"1", "2", "3"}) AddHost(node, {label, node});
  automation().replicas[1].is_up_to_date = false;
  const uint64_t id = Do(
      calls::Maintain({.selector = {{.key = label, .op = LabelOperator::kExists}}, .parallel = 4}));
  Wait(10);
  EXPECT_FALSE(Op(id).blocked()) << "it may catch up";
  Wait(60);
  ExpectBlocked(id, "", "replica 2 is behind");
  EXPECT_THAT(hosts.maintained(), IsEmpty());
  automation().replicas[1].is_up_to_date = true;
  for (int i = 0; i < 1000 && Op(id).state() == Operation::RUNNING; ++i) {
    Wait(1);
    ASSERT_LE(Op(id).maintenance().nodes_size(), 1);
  }
  Finish(id);
}

TEST_F(MaintenanceTest, HostOfAReplicaWaitsForOneThatAnEarlierOperationHasLeft) {
  const std::string label(kReplicaLabel);
  for (const char* node : {"1", "2"}) AddHost(node, {label, node});
  const uint64_t first =
      Do(calls::Maintain({.selector = {{.key = label, .values = {"1"}}}, .runs_command = false}));
  Await(first, Progress::AWAITING_CONFIRMATION);
  ExpectRefused({.op = RequestOp::kRemoveNode, .name = "1"}, OutcomeCode::kNodeNotEmpty,
                "is maintaining it");
  Do(calls::Cancel(first));
  const uint64_t second = Do(calls::Maintain({.selector = {{.key = label, .values = {"2"}}}}));
  Wait(30);
  ExpectBlocked(second, "", "still in maintenance");
  Do(calls::SetCordoned("1", false));
  Finish(second);
}

TEST_F(MaintenanceTest, OperatorCanGiveUpOnAHostThatDoesNotReturn) {
  const uint64_t id = Do(calls::Maintain({.runs_command = false}));
  Await(id, Progress::AWAITING_CONFIRMATION);
  hosts["a"].PowerOff();
  Do(calls::Steer(Event::CONFIRM, "a"));
  Do(calls::Steer(Event::CONFIRM_FAILURE, "a"));
  EXPECT_EQ(Op(id).state(), Operation::FAILED);
  EXPECT_EQ(Cordoned(), "a");
}

TEST_F(MaintenanceTest, StopsAtTheFirstFailure) {
  automation().failing_host = "b";
  const uint64_t id = Do(calls::Maintain());
  Finish(id, Operation::FAILED);
  EXPECT_THAT(hosts.maintained(), ElementsAre("a", "b"));
  EXPECT_EQ(Cordoned(), "b");
  Do(calls::SetCordoned("b", false));
  EXPECT_FALSE(Node("b").in_maintenance());
}

TEST_F(MaintenanceTest, UnknownOutcomePausesAndIsNeverRetried) {
  const uint64_t id = Do(calls::Maintain());
  Await(id, Progress::RUNNING_COMMAND);
  Elect();
  Wait(300);
  ExpectBlocked(id, "", "the outcome of the command is unknown");
  ExpectRefused(calls::Steer(Event::RESUME), OutcomeCode::kUnsuitable, "confirm first");
  Do(calls::Steer(Event::CONFIRM, "a"));
  Wait(60);
  EXPECT_THAT(hosts.maintained(), ElementsAre("a"));
  EXPECT_EQ(Cordoned(), "");
  Do(calls::Steer(Event::RESUME));
  Finish(id);
  EXPECT_THAT(hosts.maintained(), ElementsAre("a", "b", "c", "d"));
}

TEST_F(MaintenanceTest, WaitsForTheAgentAndDoesNotFenceItsNode) {
  const uint64_t id = Do(calls::Maintain({.runs_command = false}));
  Await(id, Progress::AWAITING_CONFIRMATION);
  ExpectRefused(calls::Steer(Event::CONFIRM, "b"), OutcomeCode::kUnsuitable, "does not await");
  hosts["a"].PowerOff();
  Do(calls::Steer(Event::CONFIRM, "a"));  // while its lease is still valid
  Wait(700);
  ExpectBlocked(id, "", "its agent has not returned");
  EXPECT_EQ(Cordoned(), "a");
  EXPECT_FALSE(NextToFence());

  hosts["a"].Repair();
  Wait(30);
  EXPECT_EQ(Cordoned(), "b");
}

TEST_F(MaintenanceTest, PauseHandsOverNoNodeAndCancelReturnsIt) {
  hosts.SetTransferSeconds(5);
  const uint64_t id = Do(calls::Maintain());
  Await(id, Progress::DRAINING);
  Do(calls::Steer(Event::PAUSE));
  Wait(200);
  EXPECT_THAT(NodesIn(id, Progress::EMPTY), ElementsAre("a"));
  Do(calls::Cancel(id));
  Finish(id, Operation::CANCELLED);
  EXPECT_THAT(hosts.maintained(), IsEmpty());
  EXPECT_EQ(Cordoned(), "");
}

TEST_F(MaintenanceTest, CancelWaitsForTheRunningCommand) {
  const uint64_t id = Do(calls::Maintain());
  Await(id, Progress::RUNNING_COMMAND);
  Do(calls::Cancel(id));
  EXPECT_EQ(Op(id).state(), Operation::CANCELLING);
  Finish(id, Operation::CANCELLED);
  EXPECT_THAT(hosts.maintained(), ElementsAre("a"));
  EXPECT_EQ(Cordoned(), "");
}

TEST_F(MaintenanceTest, ParallelDrainsThatNeedEachOthersNodesTakeTurns) {
  for (const char* vm : {"x", "y", "z"}) Boot(vm, {.vcpus = 4});
  Finish(Do(calls::Maintain({.parallel = 4})));
  EXPECT_EQ(hosts.maintained().size(), 4U);
}

TEST_F(MaintenanceTest, StoppedMembersOfAGroupRunAgainBeforeTheNextNode) {
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  for (const char* vm : {"vm-a", "vm-b", "vm-c"}) Do(calls::Delete(vm));
  Settle();
  const std::array members = {"w", "x", "y", "z"};
  for (const char* vm : members)
    Boot(vm, {.group = "g", .template_name = "t", .eviction = stored::EVICTION_STOP});
  const uint64_t id = Do(calls::Maintain());
  for (int i = 0; i < 1000 && Op(id).state() == Operation::RUNNING; ++i) {
    Wait(1);
    ASSERT_LE(
        std::ranges::count_if(members, [&](const char* vm) { return hosts.HostsOf(vm).empty(); }),
        1);
  }
  Finish(id);
  for (const char* vm : members) EXPECT_EQ(hosts.starts(vm), 2);
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
