// Storage that is full or hangs, and guests that end during a migration.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "scheduler/replicated/format/feature_levels.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class HostFaultsTest : public LifecycleTest {
 protected:
  // The VM "old" is on host a, and all hosts share the storage.
  HostFaultsTest() {
    AddHostsWithTemplate("ab");
    Do(calls::SetPool({.name = "shared", .is_default_storage = true}));
    Boot("old",
         {.node = "a", .template_name = "t", .restart_policy = stored::GuestConfig::ON_FAILURE});
  }

  void PauseAllGuestsOn(const std::string& node) {
    constexpr uint32_t kIoError = 2;
    for (const std::string& vm : {node + "1", node + "2"}) {
      Boot(vm, {.node = node, .template_name = "t"});
    }
    for (const auto& [id, name] : hosts[node].running)
      hosts[node].details[id].mutable_status()->set_pause(kIoError);
    Wait(2);
    ASSERT_EQ(StateOf(Node(node)), NodeState::kUnhealthy);
  }

  void DeleteOld() {
    Do(calls::Delete("old"));
    Wait(60);
  }

  void EndDuringMigration(calls::Body::Report::Guest::Exit on_source,
                          calls::Body::Report::Guest::Exit on_target = {}) {
    hosts["a"].stalls_transfers = true;
    Do(calls::Migrate("old", "b"));
    Wait(5);
    ASSERT_EQ(Status("old").observed, stored::VM_MIGRATING);
    hosts["a"].details[VmIdOf("old")].set_exit(on_source);
    hosts["b"].details[VmIdOf("old")].set_exit(on_target);
    hosts["a"].running.clear();
    Wait(60);
  }
};

TEST_F(HostFaultsTest, NodeWithPausedGuestsReleasesDisksIfThereIsNoOther) {
  PauseAllGuestsOn("a");
  PauseAllGuestsOn("b");
  EXPECT_THAT(std::string(ProblemOf(Node("a"))), testing::HasSubstr("resume by themselves"));
  DeleteOld();
  EXPECT_THAT(hosts.releases("old"), testing::ElementsAre("a"));
}

TEST_F(HostFaultsTest, OtherNodeReleasesDisksBeforeTheirHostWithPausedGuests) {
  PauseAllGuestsOn("a");
  DeleteOld();
  EXPECT_THAT(hosts.releases("old"), testing::ElementsAre("b"));
}

TEST_F(HostFaultsTest, NodeWithPausedGuestsTakesOverAFailingRelease) {
  PauseAllGuestsOn("a");
  hosts["b"].fails_releases = true;
  DeleteOld();
  EXPECT_THAT(hosts.releases("old"), testing::ElementsAre("a"));
}

TEST_F(HostFaultsTest, LowSpaceKeepsTheNodeInService) {
  hosts.SetLowSpace("a", "almost full");
  Wait(2);
  EXPECT_EQ(table().host(IdOf("a")).low_space(), "almost full");
  EXPECT_EQ(StateOf(Node("a")), NodeState::kReady);
  DeleteOld();
  EXPECT_THAT(hosts.releases("old"), testing::ElementsAre("a"));
}

TEST_F(HostFaultsTest, HungStorageOnAllHostsNeitherStopsNorMovesAGuest) {
  for (const char* host : {"a", "b"}) hosts[host].problem = "the storage does not respond";
  Wait(300);
  EXPECT_FALSE(NextToFence().has_value());
  for (const char* host : {"a", "b"}) hosts[host].Repair();
  Wait(10);
  ExpectRunsOnlyOn("old", "a");
  EXPECT_EQ(hosts.starts("old"), 1);
}

TEST_F(HostFaultsTest, GuestThatPowersOffDuringItsMigrationStaysOff) {
  EndDuringMigration(calls::Body::Report::Guest::POWERED_OFF);
  EXPECT_EQ(Status("old").observed, stored::VM_STOPPED);
  EXPECT_EQ(hosts.starts("old"), 1);
}

TEST_F(HostFaultsTest, GuestThatCrashesDuringItsMigrationRestartsWhateverTheTargetSays) {
  EndDuringMigration({}, calls::Body::Report::Guest::POWERED_OFF);
  ExpectRunsOnlyOn("old", "a");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
