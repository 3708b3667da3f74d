// What a tenant is told: the changes of its VMs, and why a request is refused.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class TenantViewTest : public LifecycleTest {
 protected:
  // Since `position_`, which then advances.
  std::vector<StateChange> TakeChanges(StateChange::Kind kind) {
    std::vector<StateChange> changes;
    const auto applied = machine().ReadChanges(position_, [&](const StateChange& change) {
      if (change.kind == kind) changes.push_back(change);
      return true;
    });
    position_ = applied.value();
    return changes;
  }
  void PermitOnly(const std::string& host, const std::vector<std::string>& tenants) {
    hosts.PermitOnly(host, tenants);
    Wait(2);
  }

  raft::LogIndex position_{};
};

TEST_F(TenantViewTest, VmChangesWhenTheStateOfItsNodeChangesAndOnlyThen) {
  AddHostsWithTemplate("ab");
  Boot("v", {.node = "a", .tenant = "red", .template_name = "t"});
  Boot("w", {.node = "b", .tenant = "red", .template_name = "t"});
  position_ = machine().applied_index();
  hosts.SetLowSpace("a", "almost full");
  hosts["a"].running[999] = "unknown";
  Do(calls::SetCordoned("a", true));
  Wait(3);
  EXPECT_THAT(TakeChanges(StateChange::Kind::kVmStatus), testing::IsEmpty());

  for (const NodeState node_state : {NodeState::kSilent, NodeState::kReady}) {
    hosts["a"].is_connected = node_state == NodeState::kReady;
    Wait(2 * kLease);
    const std::vector<StateChange> changes = TakeChanges(StateChange::Kind::kVmStatus);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].name.view(), "v");
    EXPECT_EQ(changes[0].tenant.view(), "red");
    EXPECT_EQ(changes[0].status.state, stored::VM_RUNNING);
    EXPECT_EQ(NodeState{changes[0].status.node_state}, node_state);
  }
}

TEST_F(TenantViewTest, NodeWithMoreVmsThanTheFeedKeepsEndsTheWatch) {
  AddNodes("a", kSmallMachine.kept_changes + 1);
  for (size_t i = 0; i <= kSmallMachine.kept_changes; ++i) Do(calls::Place(absl::StrCat("v", i)));
  position_ = machine().applied_index();
  Do(calls::Fence("a", 0));
  EXPECT_FALSE(machine().ReadChanges(position_, [](const StateChange&) { return true; }));
  position_ = machine().applied_index();
  Do(calls::Delete("v0"));
  EXPECT_THAT(TakeChanges(StateChange::Kind::kVmGone), testing::SizeIs(1));
}

TEST_F(TenantViewTest, VmGoesOnlyToAHostThatPermitsItsTenant) {
  AddHostsWithTemplate("ab");
  PermitOnly("a", {"blue", "default"});
  PermitOnly("b", {"red"});
  for (const std::string tenant : {"", "red", "blue"}) {
    Boot("v", {.tenant = tenant, .template_name = "t"});
    EXPECT_EQ(NodeOf({tenant, "v"}), tenant == "red" ? "b" : "a");
  }
  ExpectRefused(calls::Submit("w", {.node = "a", .tenant = "red", .template_name = "t"}),
                OutcomeCode::kNoFit, R"(does not permit tenant "red" to use template "t")");
  ExpectRefused(calls::Migrate("v", "b"), OutcomeCode::kUnsuitable, "does not permit");
  PermitOnly("a", {"blue"});
  ExpectRefused(calls::Restart("v"), OutcomeCode::kUnsuitable, "does not permit");
}

TEST_F(TenantViewTest, RequestThatNoHostPermitsNeitherWaitsNorTakesANodeWithoutAnAgent) {
  AddHostsWithTemplate("a");
  AddNodes("n");
  PermitOnly("a", {"blue"});
  const Call request = calls::Submit("v", {.tenant = "red", .wait = true, .template_name = "t"});
  ExpectRefused(request, OutcomeCode::kNoFit, R"(no host permits tenant "red")");
  EXPECT_EQ(DryRun(request).code, OutcomeCode::kNoFit);
  EXPECT_THAT(Try(request).message, testing::Not(testing::HasSubstr("blue")));
  AddHosts("o");  // its agent reports no templates
  Do(request);
  Wait(2);
  EXPECT_EQ(NodeOf({"red", "v"}), "o");
}

TEST_F(TenantViewTest, PendingVmStartsWhenAHostWithCapacityPermitsItsTenant) {
  AddHostsWithTemplate("ab");
  PermitOnly("a", {"blue"});
  Boot("full", {.vcpus = 8, .node = "b"});
  Boot("v", {.tenant = "red", .wait = true, .template_name = "t"});
  EXPECT_EQ(NodeOf({"red", "v"}), "");
  PermitOnly("a", {"blue", "red"});
  EXPECT_EQ(NodeOf({"red", "v"}), "a");
}

TEST_F(TenantViewTest, OnlyARefusalThatPassesSaysWhenToRetry) {
  AddNodes("ab");
  Do(calls::Place("v", {.node = "a"}));
  EXPECT_EQ(Try(calls::Migrate("v", "a")).retry_seconds, 0U);
  Do(calls::Migrate("v"));
  for (const Call& call : {calls::Delete("v"), calls::Resize("v", Size(2)), calls::Restart("v"),
                           calls::Migrate("v")}) {
    const Reply reply = Try(call);
    EXPECT_EQ(reply.code, OutcomeCode::kUnsuitable) << reply.message;
    EXPECT_GT(reply.retry_seconds, 0U) << reply.message;
  }
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
