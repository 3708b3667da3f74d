// The rules of single commands on VMs that are pending or migrating, and the limits of tenants.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using CommandsTest = LifecycleTest;

TEST_F(CommandsTest, VmWithoutATemplateRunsAtOnceOnAnOwnersNode) {
  AddNodes("ab");
  Do(Submit("v", {.node = "a", .priority = 5}));
  EXPECT_EQ(Status("v").observed, stored::VM_RUNNING);
  Do(Drain("a"));
  EXPECT_EQ(Status("v").observed, stored::VM_MIGRATING);
}

TEST_F(CommandsTest, PendingVmCanBeStoppedAndReprioritized) {
  Do(Submit("first", {.wait = true}));
  Do(Submit("second", {.wait = true}));
  Do(SetPriority("second", 1));
  Do(Stop("second"));
  AddNodes("a", 1);
  Wait(1);
  EXPECT_EQ(Status("second").observed, stored::VM_STOPPED);
  EXPECT_EQ(Status("first").observed, stored::VM_PENDING);
}

TEST_F(CommandsTest, PendingVmStartsOnceItIsResizedToFit) {
  AddNodes("a");
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(Submit("plain", {.vcpus = 9, .wait = true}));
  Do(SubmitGang({"first", "second"}, {.vcpus = 5, .group = "g", .wait = true}));
  Do(Relabel("plain"));
  Do(Resize("plain", Size(2)));
  Do(Resize("second", Size(1)));
  Wait(1);
  EXPECT_EQ(UsedVcpus("a"), 8U);
  EXPECT_THAT(DescribeVm(state(), "plain").value().labels, testing::HasSubstr("other"));
  ExpectRefused(Resize("missing", Size(1)), kNotFound, "");
}

TEST_F(CommandsTest, ResizedPreemptorSparesItsVictims) {
  AddNodes("a");
  Do(Submit("job", {.vcpus = 4, .priority = -1, .preemptible = true}));
  Do(Submit("db", {.vcpus = 8, .wait = true, .preempt = true}));
  ASSERT_EQ(Status("job").observed, stored::VM_STOPPING);
  Do(Resize("db", Size(4)));
  Wait(1);
  EXPECT_EQ(NodeOf("db"), "a");
  EXPECT_EQ(Status("job").observed, stored::VM_STARTING);
}

TEST_F(CommandsTest, PreemptorThatCannotWaitKeepsItsSize) {
  AddNodes("a");
  Do(Submit("job", {.vcpus = 4, .priority = -1, .preemptible = true}));
  Do(Submit("db", {.vcpus = 8, .preempt = true}));
  ExpectRefused(Resize("db", Size(9)), kUnsuitable, "waiting for its victims");
  Do(Relabel("db"));
  Wait(1);
  EXPECT_EQ(Status("db").observed, stored::VM_PENDING);
}

TEST_F(CommandsTest, BurstOfOperationsStaysInTheHistoryForAWhile) {
  AddNodes("a");
  const uint64_t first = Do(Drain("a"));
  for (size_t i = 0; i < kKeptOperations + 20; ++i) Do(Drain("a"));
  EXPECT_EQ(Op(first).state(), Operation::SUCCEEDED);
  Sleep(kRecentOperationSeconds + 1);
  for (int i = 0; i < 5; ++i) Do(Drain("a"));
  EXPECT_FALSE(table().Has(RecordKind::kOperation, first));
  EXPECT_EQ(table().index().history.size(), kKeptOperations);
}

TEST_F(CommandsTest, QuotaErrorHasTheNumbersOfItsDecision) {
  AddNodes("a");
  Do(SetVmQuota("t", 1));
  Do(Place("u", {.tenant = "t"}));
  const Reply reply = Try(Place("v", {.tenant = "t"}));
  const BatchResults results(reply.message);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_EQ(results.at(0).code, kQuota);
  EXPECT_THAT(std::string(results.message()), testing::HasSubstr("requested 1, used 1, limit 1"));
}

TEST_F(CommandsTest, EntryHasOneStatusChangePerObjectWithItsStateThen) {
  AddNodes("ab");
  Do(Submit("v", {.node = "a"}));
  const raft::LogIndex before = machine().applied_index();
  Do(Migrate("v", "b"));
  Do(Confirm("v"));
  std::map<StateChange::Kind, std::vector<int>> states;
  machine().ReadChanges(before, [&](const StateChange& change) {
    states[change.kind].push_back(change.status.state);
    return true;
  });
  EXPECT_THAT(states[StateChange::Kind::kVmStatus],
              testing::ElementsAre(stored::VM_MIGRATING, stored::VM_RUNNING));
  EXPECT_THAT(states[StateChange::Kind::kOperation],
              testing::ElementsAre(Operation::RUNNING, Operation::SUCCEEDED));
  EXPECT_EQ(states[StateChange::Kind::kNodeStatus].size(), 2U);
}

TEST_F(CommandsTest, GroupOfAPendingVmCannotBeRemoved) {
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart}));
  Do(Submit("v", {.group = "g", .wait = true}));
  const Call remove = {.op = RequestOp::kSetGroup, .name = "g"};
  ExpectRefused(remove, kNodeNotEmpty, "pending VM");
  Do(Delete("v"));
  Do(remove);
}

TEST_F(CommandsTest, CancellingDoesNotDeleteAPreemptedVm) {
  AddHosts("a");
  Boot("job", {.vcpus = 8, .priority = -1, .preemptible = true});
  Boot("db", {.vcpus = 8, .preempt = true});
  ExpectRefused(Cancel(Status("job").operation), kUnsuitable, "would delete");
  Do(Delete("job"));
  EXPECT_TRUE(table().index().pending_names.empty());
}

TEST_F(CommandsTest, QueuedMigrationBlocksNeitherLabelsNorDeletion) {
  AddNodes("ab");
  for (const char* vm : {"u", "v", "w"}) {
    Do(Place(vm, {.node = "a"}));
    Do(Migrate(vm));
  }
  const uint64_t queued = Status("w").operation;
  Do(Relabel("u"));
  ExpectRefused(Resize("w", Size(2)), kUnsuitable, "migrating");
  Do(Delete("w"));
  Wait(1);
  EXPECT_EQ(Op(queued).state(), Operation::FAILED);
  EXPECT_EQ(UsedVcpus("b"), 2U);
}

TEST_F(CommandsTest, StopAbortsATransfer) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["a"].stalls_transfers = true;
  Do(Migrate("v"));
  Wait(3);
  Do(Stop("v"));
  Wait(8);
  EXPECT_EQ(Status("v").observed, stored::VM_STOPPED);
}

TEST_F(CommandsTest, FailedMigrationNamesNoVmOfAnotherTenant) {
  AddNodes("ab");
  Do(AddGroup("pair", {.kind = GroupRuleKind::kTogether}));
  Do(Place("mine", {.group = "pair"}));
  Do(Place("payroll", {.group = "pair", .tenant = "t"}));
  const uint64_t migration = Do(Migrate("mine"));
  Do(Confirm("mine"));
  Call abort = Abort("payroll");
  abort.tenant = "t";
  Do(abort);
  EXPECT_EQ(Op(migration).state(), Operation::FAILED);
  EXPECT_THAT(Op(migration).reason(), testing::Not(testing::HasSubstr("payroll")));
}

TEST_F(CommandsTest, NegativePriorityCapHoldsForEveryWayToCreate) {
  AddNodes("a");
  Do(SetPriorityCap("t", -5));
  ExpectRefused(Place("v", {.tenant = "t"}), kQuota, "cap of -5");
  ExpectRefused(Submit("v", {.tenant = "t"}), kQuota, "cap of -5");
  Do(Submit("v", {.tenant = "t", .priority = -5}));
}

TEST_F(CommandsTest, RequestBeyondTheWholeQuotaDoesNotWait) {
  Do(SetVmQuota("t", 1));
  ExpectRefused(SubmitGang({"u", "v"}, {.tenant = "t", .wait = true}), kQuota, "whole quota");
  Do(Submit("u", {.tenant = "t", .wait = true}));
}

TEST_F(CommandsTest, TenantHasAShareOfTheQueuesBytes) {
  std::vector<Label> labels;
  for (int i = 10; i < 70; ++i) labels.push_back({absl::StrCat("k", i), std::string(250, 'v')});
  std::string encoded;
  EncodeLabels(labels, encoded);
  const auto submit = [&](const std::string& tenant, size_t number) {
    const std::string name = absl::StrCat("v", number);
    Call call = Lifecycle(name, [&](Body& body) {
      VmBatchWriter(1, 1, *body.mutable_submit()->mutable_batch())
          .Add({.name = name, .resources = Size(1), .labels = encoded});
      body.mutable_submit()->set_wait(true);
    });
    call.tenant = tenant;
    return Try(call).code;
  };
  size_t queued = 0;
  while (submit("red", queued) == kOk) ++queued;
  EXPECT_LE(queued * encoded.size(), kMaxTenantPendingBytes);
  EXPECT_EQ(submit("blue", 0), kOk);
}

TEST_F(CommandsTest, PendingReasonIsThatOfTheSelectedNodes) {
  AddNodes("abc");
  for (const char* node : {"a", "b"}) Do(SetCordoned(node, true));
  ExpectBlocked(Do(Submit("v", {.vcpus = 9, .wait = true})), "v", "insufficient vCPU");
}

TEST_F(CommandsTest, ReplacingUpdateKeepsAttributesThatOldClientsCannotName) {
  const NodeSpec before = {.name = "a",
                           .capacity = Size(8),
                           .devices = {{"T4", 2}},
                           .reserved = Size(2),
                           .failed_devices = 1,
                           .disk_unknown = true,
                           .tenants = {"blue"}};
  Do(AddNode(before));
  std::string traits;
  EncodeTraits({.name = "a", .devices = before.devices, .labels = {{"z", "2"}}}, traits);
  Call update = {.op = RequestOp::kUpdateNode, .name = "a", .kept_traits = UINT32_MAX};
  EncodeNodeUpdate({.traits = traits}, update.body);
  Do(update);
  NodeSpec expected = before;
  expected.labels = {{"z", "2"}};
  EXPECT_EQ(state().ledger().fleet().spec(IdOf("a")), expected);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
