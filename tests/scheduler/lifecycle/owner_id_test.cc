// Owner IDs, host bindings, unknown guests and the reports after a restore. The tests play the
// agents.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/store/ownership.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class OwnerIdTest : public LifecycleTest {
 protected:
  static constexpr char kOtherOwner[] = "00000000000000ab";

  struct Found {
    uint64_t vm = 0;
    bool stopped = false;
    std::string owner_id{};
    bool has_changed_disks = false;
  };

  void SetUp() override { AddNodes("ab"); }

  // An empty `host` stands for an agent of 0.3.0. Returns whether it was admitted.
  bool JoinFrom(const std::string& node, const std::string& host,
                const std::vector<uint64_t>& hardware = {}) {
    return Do(calls::Lifecycle(node, [&](calls::Body& body) {
             body.set_join("");
             body.set_host_id(host);
             body.mutable_hardware_ids()->Add(hardware.begin(), hardware.end());
             body.set_checks_owner(!host.empty());
           })) != 0;
  }
  void JoinBoth() { ASSERT_TRUE(JoinFrom("a", "host-a") && JoinFrom("b", "host-b")); }

  // A complete report, with this state for every assignment.
  void ReportAll(const std::string& node, stored::VmState reported,
                 const std::vector<Found>& unknown = {}) {
    Do(calls::Lifecycle(node, [&](calls::Body& body) {
      calls::Body::Report& report = *body.mutable_report();
      report.set_incarnation(Node(node).incarnation());
      report.set_sequence(Node(node).report_sequence() + 1);
      report.set_complete(true);
      for (const Assignment& each : ListAssignments(state(), IdOf(node))) {
        calls::Body::Report::Guest& guest = *report.add_guests();
        guest.set_vm(static_cast<uint64_t>(each.vm.id));
        guest.set_generation(each.generation);
        guest.set_state(reported);
      }
      for (const Found& each : unknown) {
        if (!each.stopped || each.has_changed_disks) report.add_unknown_vms(each.vm);
        stored::UnknownGuest& guest = *report.add_unknown_guests();
        guest.set_vm(each.vm);
        guest.set_name(std::string(2 * kMaxNameBytes, 'n'));
        guest.set_stopped(each.stopped);
        guest.set_owner_id(each.owner_id);
      }
    }));
    Wait(1);
  }

  void RestoreAndReport() {
    JoinBoth();
    RestoreBackup(Snapshot());
    for (int round = 0; round < 2; ++round) {
      JoinBoth();
      for (const char* const node : {"a", "b"}) ReportAll(node, stored::VM_STOPPED);
    }
    ASSERT_FALSE(table().is_restoring());
  }

  void Create(const char* vm) { Do(calls::Submit(vm, {.node = "a", .template_name = "t"})); }
  Assignment LastOrder(const std::string& node = "a") const {
    const std::vector<Assignment> all = ListAssignments(state(), IdOf(node));
    return all.at(all.size() - 1);
  }
  std::string LastClaims(const std::string& node = "a") const {
    const UnmarkedClaims claims = LastOrder(node).claims;
    return absl::StrCat(claims.domain ? "domain " : "", claims.disks ? "disks" : "");
  }

  static Call AdoptId(uint64_t id) {
    return calls::Lifecycle("found", [&](calls::Body& body) {
      body.mutable_adopt_guest()->set_batch(calls::Adopt("found", "a").body);
      body.mutable_adopt_guest()->set_vm(id);
      body.mutable_adopt_guest()->mutable_options()->set_template_name("t");
    });
  }
  static Call RecordOnB(const std::string& vm) {
    return calls::Lifecycle(vm, [](calls::Body& body) {
      body.mutable_migrate()->set_target("b");
      body.mutable_migrate()->set_already_done(true);
    });
  }
  static Call Inherit(const std::string& id) {
    return calls::Lifecycle("cluster",
                            [&](calls::Body& body) { body.mutable_inherit_owners()->add_ids(id); });
  }
};

TEST_F(OwnerIdTest, IsRandomAndSurvivesARestore) {
  const std::string without_owner = Snapshot();
  JoinBoth();
  const std::string id = table().cluster().owner().id();
  EXPECT_TRUE(IsValidOwnerId(id));
  RestoreAndReport();
  EXPECT_EQ(table().cluster().owner().id(), id);
  RestoreBackup(without_owner);
  JoinBoth();
  EXPECT_TRUE(IsForeignMark(table(), id));
  Do(Inherit(id));
  EXPECT_FALSE(IsForeignMark(table(), id));
}

TEST_F(OwnerIdTest, OnlyARestoredClusterInheritsAndWithinItsLimit) {
  ExpectRefused(Inherit(kOtherOwner), OutcomeCode::kUnsuitable, "not restored");
  RestoreAndReport();
  for (const char* const id : {"", "ab", "00000000000000AB", "0000000 000000ab"})
    ExpectRefused(Inherit(id), OutcomeCode::kBadArgument, "16 digits");
  for (uint64_t id = 0; id < kMaxInheritedOwners; ++id) Do(Inherit(FormatOwnerId(id)));
  ExpectRefused(Inherit(kOtherOwner), OutcomeCode::kBadArgument, "at most 16");
}

TEST_F(OwnerIdTest, NewVmClaimsNothingEvenIfItPrecedesTheFirstAgent) {
  Create("early");
  JoinBoth();
  EXPECT_EQ(LastClaims(), "");
  Do(calls::Place("no-template", {.node = "a"}));
  Do(calls::Delete("no-template"));
  EXPECT_EQ(LastOrder().action, Action::kDelete);
  EXPECT_FALSE(LastOrder().claims.domain);
}

TEST_F(OwnerIdTest, VmKeepsTheDisksOfAProgramThatNeitherMarksNorReports) {
  JoinBoth();
  Create("web");
  ReportAll("a", stored::VM_RUNNING);
  EXPECT_EQ(LastClaims(), "disks");
}

TEST_F(OwnerIdTest, UpgradedAgentClaimsWhatItsPredecessorHadYetToReport) {
  JoinFrom("a", "");
  Create("before");
  JoinBoth();
  EXPECT_EQ(LastClaims(), "domain disks");
  Create("after");
  EXPECT_EQ(LastClaims(), "");
}

TEST_F(OwnerIdTest, TargetClaimsTheDomainThatAnOldAgentSends) {
  JoinFrom("a", "");
  JoinFrom("b", "host-b");
  Create("web");
  ReportAll("a", stored::VM_RUNNING);
  Do(calls::Migrate("web", "b"));
  EXPECT_EQ(LastClaims("b"), "domain disks");
}

TEST_F(OwnerIdTest, SecondHostIsRefusedWhileTheFirstMayHaveGuests) {
  JoinBoth();
  EXPECT_TRUE(JoinFrom("a", "twin"));
  EXPECT_TRUE(JoinFrom("a", "host-a"));
  Create("web");
  const uint64_t incarnation = Node("a").incarnation();
  EXPECT_FALSE(JoinFrom("a", "twin"));
  EXPECT_EQ(Node("a").incarnation(), incarnation);
  EXPECT_EQ(FindRefusedHost(Node("a"), state().time().value), "twin");
  EXPECT_EQ(FindRefusedHost(Node("a"), state().time().value + 60), "");
  Do(calls::Delete("web"));
  EXPECT_FALSE(JoinFrom("a", "twin"));
  ReportAll("a", stored::VM_STOPPED, {{.vm = 77}});
  EXPECT_FALSE(JoinFrom("a", "twin"));
  RestoreBackup(Snapshot());
  EXPECT_FALSE(JoinFrom("a", "twin"));
}

TEST_F(OwnerIdTest, FenceOrRebindingAdmitsAnotherHost) {
  JoinBoth();
  Do(calls::Submit("web", {.node = "a", .pinned = true}));
  Do(calls::Fence("a", Node("a").incarnation()));
  EXPECT_TRUE(JoinFrom("a", "spare"));
  EXPECT_FALSE(JoinFrom("a", "host-a"));
  Do(calls::Lifecycle("a", [](calls::Body& body) { body.set_rebind("host-a"); }));
  EXPECT_FALSE(JoinFrom("a", "spare"));
  EXPECT_TRUE(JoinFrom("a", "host-a"));
  EXPECT_TRUE(JoinFrom("a", ""));
}

TEST_F(OwnerIdTest, CloneIsAnotherHostButOneWithAReplacedPartIsNot) {
  JoinFrom("a", "image", {1, 2});
  Create("web");
  EXPECT_FALSE(JoinFrom("a", "image", {8, 9}));
  EXPECT_TRUE(JoinFrom("a", "image", {2, 3}));
  EXPECT_EQ(FindRefusedHost(Node("a"), state().time().value), "image");
  EXPECT_TRUE(JoinFrom("a", "image", {3}));
  EXPECT_TRUE(JoinFrom("a", "image"));
  RestoreBackup(Snapshot());
  EXPECT_FALSE(JoinFrom("a", "image", {8, 9}));
  for (int repeat = 0; repeat < 2; ++repeat)
    Do(calls::Lifecycle("a", [](calls::Body& body) { body.set_rebind("image"); }));
  EXPECT_FALSE(JoinFrom("a", "image", {3}));
  EXPECT_TRUE(JoinFrom("a", "image", {8, 9}));
  EXPECT_TRUE(ValidateHost({"image", std::vector<uint64_t>(16)}).ok());
  EXPECT_FALSE(ValidateHost({"image", std::vector<uint64_t>(17)}).ok());
}

TEST_F(OwnerIdTest, RefusedJoinIsASignOfLifeOnlyFromTheSameMachineOrAfterARestore) {
  stored::NodeRecord node;
  node.set_host_id("old");
  EXPECT_FALSE(IsSignOfLife(node, "new", 0));
  node.set_boot_id(7);
  EXPECT_TRUE(IsSignOfLife(node, "new", 7));
  EXPECT_FALSE(IsSignOfLife(node, "new", 8));
  EXPECT_TRUE(IsSignOfLife(node, "old/second", 7));
  EXPECT_FALSE(IsSignOfLife(node, "old/second", 8));
  EXPECT_FALSE(IsSignOfLife(node, "new/second", 7));
  node.set_awaits_report(true);
  EXPECT_TRUE(IsSignOfLife(node, "new", 8));
}

TEST_F(OwnerIdTest, StoppedUnknownGuestBlocksNothingAndIsAdoptedAsStopped) {
  RestoreAndReport();
  ReportAll("a", stored::VM_STOPPED,
            {{.vm = 7, .stopped = true}, {.vm = 8, .stopped = true, .has_changed_disks = true}});
  EXPECT_EQ(Node("a").unknown_guests_size(), 2);
  EXPECT_EQ(Op(Do(calls::Drain("a"))).state(), stored::Operation::SUCCEEDED);
  Do(calls::SetCordoned("a", false));
  Do(AdoptId(7));
  EXPECT_EQ(VmIdOf("found"), 7U);
  EXPECT_EQ(LastOrder().action, Action::kStop);
  EXPECT_FALSE(LastOrder().config.never_ran());
  EXPECT_EQ(LastClaims(), "domain disks");
  EXPECT_EQ(Node("a").unknown_guests_size(), 1);
  Create("web");
}

TEST_F(OwnerIdTest, ForeignOrLeftoverDefinitionIsNotAdopted) {
  RestoreAndReport();
  ReportAll("a", stored::VM_STOPPED,
            {{.vm = 7, .stopped = true}, {.vm = 8, .owner_id = kOtherOwner}});
  ReportAll("b", stored::VM_STOPPED, {{.vm = 7}});
  ExpectRefused(AdoptId(7), OutcomeCode::kUnsuitable, "runs on node \"b\"");
  ExpectRefused(AdoptId(8), OutcomeCode::kUnsuitable, kOtherOwner);
  Do(Inherit(kOtherOwner));
  Do(AdoptId(8));
}

TEST_F(OwnerIdTest, ForeignGuestWithTheSameIdIsNotTakenForACopy) {
  RestoreAndReport();
  Create("web");
  Create("db");
  ReportAll("a", stored::VM_RUNNING);
  const uint64_t db = VmIdOf("db");
  ReportAll("b", stored::VM_STOPPED,
            {{.vm = VmIdOf("web"), .owner_id = kOtherOwner}, {.vm = db, .owner_id = kOtherOwner}});
  const auto names_the_owner =
      testing::AllOf(testing::HasSubstr(kOtherOwner), testing::Not(testing::HasSubstr("remove")));
  EXPECT_THAT(Status("web").message, names_the_owner);
  const Call record = RecordOnB("web");
  ExpectRefused(record, OutcomeCode::kUnsuitable, kOtherOwner);

  Do(calls::Delete("db"));
  ReportAll("a", stored::VM_STOPPED);
  EXPECT_THAT(Op(IdsOf(table().index().deletions_by_vm, db).at(0)).reason(), names_the_owner);

  Do(Inherit(kOtherOwner));
  Do(record);
  EXPECT_EQ(NodeOf("web"), "b");
}

TEST_F(OwnerIdTest, UnmarkedGuestIsACopyOnlyOfAVmWithAClaim) {
  JoinFrom("a", "");
  Create("old");
  ReportAll("a", stored::VM_RUNNING);
  JoinBoth();
  Create("new");
  ReportAll("a", stored::VM_RUNNING);
  ReportAll("b", stored::VM_STOPPED, {{.vm = VmIdOf("old")}, {.vm = VmIdOf("new")}});
  EXPECT_THAT(Status("new").message, testing::Not(testing::HasSubstr("remove")));
  ExpectRefused(RecordOnB("new"), OutcomeCode::kUnsuitable, "without an owner ID");
  Do(RecordOnB("old"));
}

TEST_F(OwnerIdTest, ManyDefinitionsDoNotHideTheOwnerOfARunningGuest) {
  JoinBoth();
  Create("web");
  ReportAll("a", stored::VM_RUNNING);
  std::vector<Found> found = {{.vm = VmIdOf("web"), .owner_id = kOtherOwner}};
  while (found.size() < kMaxUnknownGuests)
    found.push_back({.vm = VmIdOf("web") + found.size(), .stopped = true});
  ReportAll("b", stored::VM_STOPPED, found);
  ExpectRefused(RecordOnB("web"), OutcomeCode::kUnsuitable, kOtherOwner);
}

TEST_F(OwnerIdTest, RestoredVmFollowsAGuestWithAnotherMarkOnlyOnceThatIsInherited) {
  JoinBoth();
  Create("web");
  ReportAll("a", stored::VM_RUNNING);
  RestoreBackup(Snapshot());
  for (int round = 0; round < 3; ++round) {
    JoinBoth();
    ReportAll("a", stored::VM_STOPPED);
    ReportAll("b", stored::VM_STOPPED, {{.vm = VmIdOf("web"), .owner_id = kOtherOwner}});
  }
  ASSERT_FALSE(table().is_restoring());
  EXPECT_EQ(NodeOf("web"), "a");
  EXPECT_EQ(Status("web").observed, stored::VM_FAILED);
  EXPECT_THAT(Status("web").message, testing::HasSubstr("cluster owner"));
  Do(Inherit(kOtherOwner));
  Wait(1);
  EXPECT_EQ(NodeOf("web"), "b");
  EXPECT_EQ(Status("web").observed, stored::VM_RUNNING);
}

TEST_F(OwnerIdTest, ForeignGuestsDoNotHideAnAdoptableOne) {
  RestoreAndReport();
  std::vector<Found> found;
  for (uint64_t vm = 1; vm <= kMaxUnknownGuests; ++vm)
    found.push_back(
        {.vm = vm, .stopped = true, .owner_id = vm < kMaxUnknownGuests ? kOtherOwner : ""});
  ReportAll("a", stored::VM_STOPPED, found);
  Do(AdoptId(kMaxUnknownGuests));
}

TEST_F(OwnerIdTest, GuestThatArrivesAfterItsTargetHasReportedDoesNotStartTwice) {
  JoinBoth();
  Create("web");
  ReportAll("a", stored::VM_RUNNING);
  RestoreBackup(Snapshot());
  JoinFrom("b", "host-b");
  ReportAll("b", stored::VM_STOPPED);
  EXPECT_FALSE(MustJoinAgain(state(), IdOf("b")));
  JoinFrom("b", "host-b");  // too early to count
  // Host a now sends the guest, as the discarded history had ordered.
  for (int round = 0; round < 2; ++round) {
    JoinFrom("a", "host-a");
    ReportAll("a", stored::VM_STOPPED);
  }
  ReportAll("b", stored::VM_STOPPED);  // delayed, from before the arrival
  Wait(20);
  EXPECT_EQ(LastOrder().action, Action::kStop);
  EXPECT_THAT(Status("web").message, testing::HasSubstr("waiting for node \"b\""));
  ASSERT_TRUE(MustJoinAgain(state(), IdOf("b")));
  JoinFrom("b", "host-b");
  ReportAll("b", stored::VM_STOPPED,
            {{.vm = VmIdOf("web"), .owner_id = table().cluster().owner().id()}});
  EXPECT_EQ(NodeOf("web"), "b");
  EXPECT_EQ(Status("web").observed, stored::VM_RUNNING);
}

TEST_F(OwnerIdTest, FenceOrDowngradeEndsTheWaitForASecondReport) {
  JoinBoth();
  RestoreBackup(Snapshot());
  JoinBoth();
  for (const char* const node : {"a", "b"}) ReportAll(node, stored::VM_STOPPED);
  Do(calls::Fence("a", Node("a").incarnation()));
  JoinFrom("b", "");
  EXPECT_TRUE(table().is_restoring());
  ReportAll("b", stored::VM_STOPPED);
  EXPECT_FALSE(table().is_restoring());
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
