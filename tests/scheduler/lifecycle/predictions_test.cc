// Predictions follow the same rules as the controllers.
#include <string>
#include <vector>

#include "scheduler/operations/failover.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/leader/what_if.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class PredictionsTest : public LifecycleTest {
 protected:
  // Only "a" has the template of its VM "v".
  void BootWithRareTemplate() {
    hosts.Install("a", "rare");
    hosts.Install("b", "common");
    AddHosts("ab");
    Boot("v", {.node = "a", .template_name = "rare"});
  }

  DomainLoss PredictLossOfFirstNode() const {
    Sandbox sandbox(planner());
    const std::vector<ResidentVm> vms = sandbox.ListResidents(Sandbox::Purpose::kFailover);
    return PlanFailover(sandbox.engine(), vms, "", [] { return false; }).value().at(0);
  }

  std::vector<FilterCount> Explain(WhatIf::Subject subject, const char* vm,
                                   const VmNeeds& needs = {.vm = {.resources = Size(1)}}) const {
    WhatIf query(planner(), VmKey(vm));
    return CountReasons(query.state().engine(), query.BuildRequest(subject, vm, needs, "").value())
        .filters;
  }
};

TEST_F(PredictionsTest, LossIsAbsorbedOnlyByHostsWithTheTemplate) {
  BootWithRareTemplate();
  EXPECT_THAT(
      PredictLossOfFirstNode().left_over,
      testing::ElementsAre(BlockedVm{VmIdOf("v"), Misfit::kCordoned, "lacks template \"rare\""}));
  hosts.Install("c", "rare");
  AddHosts("c");
  EXPECT_TRUE(PredictLossOfFirstNode().is_absorbed());
  PowerOffAndFence("a");
  Wait(5);
  ExpectRunsOnlyOn("v", "c");
}

TEST_F(PredictionsTest, MigratingVmCanBeRecoveredButNotRebalanced) {
  AddNodes("ab");
  Do(calls::Place("v", {.node = "a"}));
  Do(calls::Migrate("v"));
  EXPECT_TRUE(PredictLossOfFirstNode().is_absorbed());
  EXPECT_FALSE(Sandbox(planner()).ListResidents(Sandbox::Purpose::kRebalance).at(0).is_movable);
}

TEST_F(PredictionsTest, ExplanationCountsEachLackUnderItsOwnReason) {
  BootWithRareTemplate();
  const FilterCount lacks_template = {"lacks template \"rare\"", 1, Misfit::kCordoned};
  EXPECT_THAT(Explain(WhatIf::Subject::kStored, "v"), testing::ElementsAre(lacks_template));
  EXPECT_THAT(Explain(WhatIf::Subject::kNew, "other"), testing::IsEmpty());

  AddHosts("cd");
  Do(calls::Submit("pending", {.vcpus = 8,
                               .wait = true,
                               .template_name = "rare",
                               .restart_policy = stored::GuestConfig::NEVER}));
  EXPECT_THAT(Explain(WhatIf::Subject::kStored, "pending"),
              testing::ElementsAre(
                  FilterCount{"needs a newer agent for restart policies", 2, Misfit::kCordoned},
                  lacks_template));
}

TEST_F(PredictionsTest, CountAndRefusalsAgreeOnAnAgentWithoutHugePages) {
  Do(calls::AddNode({.name = "a", .capacity = Size(8), .others = {{"hugepages-1Gi", 4}}}));
  const auto count = [&] {
    WhatIf query(planner());
    const VmNeeds needs = {.vm = {.resources = Size(1), .huge_page_mib = 1024}};
    const Claim claim = query.BuildRequest(WhatIf::Subject::kNew, "v", needs, "").value();
    return CountPlacements(query.state().engine(), {.claim = claim}, 10, [] { return false; })
        .value();
  };
  EXPECT_EQ(count(), 4U);
  hosts["a"] = {};
  Wait(2);
  EXPECT_EQ(count(), 0U);
  const std::string lack = "needs a newer agent for huge pages";
  ExpectRefused(calls::Submit("v", {.huge_page_mib = 1024}), OutcomeCode::kNoFit, lack);
  const NodeReasons reasons =
      BatchResults(Try(calls::Place("v", {.huge_page_mib = 1024})).message).reasons();
  EXPECT_THAT(reasons.filters, testing::ElementsAre(FilterCount{lack, 1, Misfit::kCordoned}));
  EXPECT_EQ(reasons.reasons[static_cast<size_t>(Misfit::kCordoned)], 1U);
}

TEST_F(PredictionsTest, MigratingGroupHasItsOwnReason) {
  AddNodes("ab");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  for (const char* vm : {"v", "w"}) Do(calls::Place(vm, {.node = "a", .group = "g"}));
  Do(calls::Migrate("v", "b"));
  // The query leaves out a VM that still has its record.
  EXPECT_THAT(Explain(WhatIf::Subject::kNew, "v", {.vm = {.resources = Size(1)}, .groups = {"g"}}),
              testing::ElementsAre(FilterCount{"blixard/migrating-group", 1}));
  ExpectRefused(calls::Submit("x", {.node = "a", .group = "g"}), OutcomeCode::kNoFit,
                "blixard/migrating-group");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
