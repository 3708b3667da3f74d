// The history of events.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using testing::ElementsAre;

class EventsTest : public LifecycleTest {
 protected:
  EventsTest()
      : LifecycleTest({.aborts = false,
                       .inject_failure = [this](absl::string_view) { return refuses_changes; }}) {}

  // Of a VM or a node.
  std::vector<std::string> EventsOf(const std::string& name) const {
    std::vector<std::string> all;
    table().records().Scan(RecordKind::kEvent, 0, [&](const stored::Record& record) {
      const stored::Event& event = record.event();
      if ((event.vm().empty() ? event.node() : event.vm()) != name) return true;
      all.push_back(absl::StrCat(stored::Event::Kind_Name(event.kind()), " ", event.node(),
                                 event.target(), " ", stored::Event::Cause_Name(event.cause())));
      if (event.operation() != 0)
        absl::StrAppend(&all.back(), " ",
                        stored::Operation::Kind_Name(Op(event.operation()).kind()));
      return true;
    });
    return all;
  }

  bool refuses_changes = false;
};

TEST_F(EventsTest, PlainVmsDryRunsAndRefusedChangesRecordNothing) {
  AddNodes("ab");
  Do(calls::Place("v"));
  DryRun(calls::Drain(NodeOf("v")));
  refuses_changes = true;
  EXPECT_NE(Try(calls::Stop("v")).code, OutcomeCode::kOk);
  Do(calls::Delete("v"));
  EXPECT_TRUE(table().records().empty());
}

TEST_F(EventsTest, EachKillIsRecordedOnce) {
  AddHostsWithTemplate("a");
  Boot("v", {.template_name = "t"});
  calls::Body::Report::Guest& report = hosts["a"].details[VmIdOf("v")];
  const auto count_kills_after = [&](const Call& call) {
    Do(call);
    Wait(5);
    return std::ranges::count_if(EventsOf("v"), [](const std::string& event) {
      return event.starts_with("KILLED a REQUEST");
    });
  };
  EXPECT_EQ(count_kills_after(calls::Restart("v")), 0);
  report.set_killed(true);
  EXPECT_EQ(count_kills_after(calls::Restart("v")), 1);
  ExpectRunsOnlyOn("v", "a");
  EXPECT_THAT(Status("v").message, testing::HasSubstr("was killed"));
  EXPECT_EQ(count_kills_after(calls::Stop("v")), 2);
  report.mutable_status()->set_boot_log("makes the agent report again");
  Wait(5);
  EXPECT_EQ(count_kills_after(calls::Start("v")), 2);
  EXPECT_EQ(Status("v").message, "");
  EXPECT_EQ(count_kills_after(calls::Delete("v")), 3);
}

TEST_F(EventsTest, RecoveryIsRecordedAcrossAnElection) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["a"].PowerOff();
  Wait(2 * kLease);
  for (int i = 0; i < 2; ++i) Do(calls::FailFence("a", Node("a").incarnation()));
  Do(calls::AutoFence("a", Node("a").incarnation()));
  Elect();
  Wait(5);
  EXPECT_THAT(EventsOf("a"), ElementsAre("JOINED a REPORT", "SILENT a HEARTBEAT",
                                         "FENCE_FAILED a HEARTBEAT", "FENCED a HEARTBEAT RECOVER"));
  EXPECT_THAT(EventsOf("v"),
              ElementsAre("STARTED a REQUEST", "FAILED a FENCE", "MOVED ab RECOVERY RECOVER",
                          "STARTING b RECOVERY RECOVER", "STARTED b RECOVERY RECOVER"));
}

TEST_F(EventsTest, CrashAndRestartOutliveTheVm) {
  AddHosts("a");
  Boot("v", {});
  hosts["a"].running.clear();
  Settle();
  Do(calls::Delete("v"));
  EXPECT_THAT(EventsOf("v"),
              ElementsAre("STARTED a REQUEST", "FAILED a REPORT", "STARTING a RESTART_POLICY",
                          "STARTED a RESTART_POLICY", testing::StartsWith("DELETED a REQUEST")));
}

TEST_F(EventsTest, PreemptionNamesItsOperation) {
  AddHosts("a");
  Boot("low", {.vcpus = 8, .preemptible = true});
  Boot("high", {.vcpus = 8, .priority = 1, .preempt = true});
  Settle();
  EXPECT_THAT(EventsOf("low"),
              ElementsAre("STARTED a REQUEST", "STOPPING a PREEMPTION PLACE",
                          "STOPPED a PREEMPTION PLACE", "PREEMPTED a PREEMPTION PLACE"));
  EXPECT_THAT(EventsOf("high"), ElementsAre("PLACED a QUEUE PLACE", "STARTED a QUEUE PLACE"));
  Do(calls::Delete("high"));
  Settle();
  EXPECT_THAT(EventsOf("low"), testing::Not(testing::Contains(testing::StartsWith("DELETED"))));
  Boot("next", {.vcpus = 8, .priority = 1, .preempt = true});
  Settle();
  Do(calls::Delete("low"));
  EXPECT_THAT(EventsOf("low").back(), testing::StartsWith("DELETED  REQUEST"));
}

TEST_F(EventsTest, StopDuringAMigrationIsARequest) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["a"].stalls_transfers = true;
  Do(calls::Migrate("v"));
  Wait(5);
  Do(calls::Stop("v"));
  Settle();
  EXPECT_THAT(EventsOf("v"), ElementsAre("STARTED a REQUEST", "MIGRATION_FAILED ab REQUEST MIGRATE",
                                         "STOPPING a REQUEST", "STOPPED a REQUEST"));
}

TEST_F(EventsTest, MaintenanceIsTheCauseOfItsStopsAndStarts) {
  AddHosts("a");
  hosts.Install("a", "debian");
  Wait(2);
  Boot("v", {.template_name = "debian", .eviction = stored::EVICTION_STOP});
  Do(calls::Maintain());
  Settle();
  EXPECT_THAT(EventsOf("v"),
              ElementsAre("STARTED a REQUEST", "STOPPING a MAINTENANCE DRAIN",
                          "STOPPED a MAINTENANCE DRAIN", "STARTING a MAINTENANCE MAINTAIN",
                          "STARTED a MAINTENANCE MAINTAIN"));
}

TEST_F(EventsTest, MaintenanceIsTheCauseOfItsMoves) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  automation().failing_host = "b";
  Do(calls::Maintain());
  Settle();
  EXPECT_THAT(EventsOf("v"), ElementsAre("STARTED a REQUEST", "MOVED ab MAINTENANCE DRAIN",
                                         "MOVED ba MAINTENANCE DRAIN"));
  EXPECT_THAT(EventsOf("a"), testing::IsSupersetOf({"DRAIN_STARTED a MAINTENANCE DRAIN",
                                                    "DRAINED a MAINTENANCE DRAIN",
                                                    "MAINTENANCE_STARTED a MAINTENANCE MAINTAIN",
                                                    "MAINTAINED a MAINTENANCE MAINTAIN"}));
  EXPECT_THAT(EventsOf("b"), testing::Contains("MAINTENANCE_FAILED b MAINTENANCE MAINTAIN"));
}

TEST_F(EventsTest, BusyVmDisplacesOnlyItsOwnEvents) {
  AddNodes("ab");
  Do(calls::Place("quiet", {.node = "a"}));
  Do(calls::Migrate("quiet"));
  Do(calls::Abort("quiet"));
  Do(calls::Place("busy"));
  for (size_t i = 0; i < kKeptEventsPerSubject; ++i) {
    Do(i % 2 == 0 ? calls::Stop("busy") : calls::Start("busy"));
    Do(calls::Confirm("busy"));
  }
  EXPECT_EQ(EventsOf("busy").size(), kKeptEventsPerSubject);
  EXPECT_THAT(EventsOf("quiet"), ElementsAre("MIGRATION_FAILED ab REQUEST MIGRATE"));
}

class FullHistoryTest : public EventsTest {
 protected:
  void Overflow(int tenants) {
    const std::vector<std::string> halves = {"abcdefghijklmnopqrst", "ABCDEFGHIJKLMNOPQRST"};
    AddNodes(halves[0], 12);
    for (int i = 0; i < 240; ++i)
      Do(calls::Place(absl::StrCat("v", i), {.tenant = absl::StrCat("t", i % tenants)}));
    AddNodes(halves[1], 12);
    Do(calls::Configure(
        [](stored::Settings& settings) { settings.set_recoveries_per_minute(100'000); }));
    for (int round = 0; round < 28; ++round) {  // each has three events per VM
      std::map<std::string, uint64_t> nodes;
      for (const char node : halves[round % 2]) nodes[{node}] = 0;
      Do(calls::FenceNodes(nodes));
      Wait(1);
      for (const auto& [node, incarnation] : nodes)
        Do(calls::Lifecycle(node, [](calls::Body& body) { body.set_unfence(true); }));
    }
    EXPECT_EQ(table().index().events_by_subject.size(), kKeptEvents);
  }
};

TEST_F(FullHistoryTest, OldestEventsGoFirst) {
  Overflow(/*tenants=*/20);
  EXPECT_TRUE(table().Has(RecordKind::kEvent, table().last_event() - kKeptEvents + 1));
}

TEST_F(FullHistoryTest, BusyTenantDisplacesOnlyItsOwnEvents) {
  AddNodes("z");
  Do(calls::Place("quiet"));
  Do(calls::Stop("quiet"));
  Do(calls::Delete("quiet"));
  Do(calls::Fence("z", 0));
  Overflow(/*tenants=*/1);
  EXPECT_THAT(EventsOf("quiet"), ElementsAre("STOPPING z REQUEST", "DELETED z REQUEST"));
  EXPECT_EQ(EventsOf("z").size(), 1);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
