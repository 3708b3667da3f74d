// The fixture of the tests of held room.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HELD_ROOM_FIXTURE_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HELD_ROOM_FIXTURE_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "scheduler/planners/batch.h"
#include "scheduler/replicated/leader/what_if.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {

class HeldRoomTest : public LifecycleTest {
 protected:
  static constexpr int kHoldSeconds = 600;

  HeldRoomTest() { SetMassFailurePercent(100); }

  void SetMassFailurePercent(uint32_t percent) {
    Do(calls::Configure([&](stored::Settings& all) { all.set_mass_failure_percent(percent); }));
  }
  void Silence(const std::string& letters) {
    for (const char letter : letters) hosts[{letter}].PowerOff();
    Wait(kLease + 5);
  }
  void AddStopped(const std::string& vm, const Wish& wish) {
    Boot(vm, wish);
    Do(calls::Stop(vm));
    Wait(2);
  }
  void ExpectWaitsFor(uint64_t id, const std::string& node) const {
    EXPECT_THAT(Op(id).reason(), testing::HasSubstr("held for the VMs of node \"" + node));
  }
  size_t CountFitting(uint32_t vcpus) const {
    WhatIf what_if(planner());
    const VmNeeds needs = {.vm = {.resources = Size(vcpus)}};
    const Claim claim = what_if.BuildRequest(WhatIf::Subject::kNew, "new", needs, "").value();
    return CountPlacements(what_if.state().engine(), {.claim = claim}, 100, [] { return false; })
        .value();
  }
  // Returns while the empty host "a" reboots. The VMs of "b" then need both "a" and "c".
  uint64_t StartRollout() {
    AddHosts("a", 4);
    AddHosts("bc");
    Boot("one", {.vcpus = 4, .node = "b"});
    Boot("two", {.vcpus = 4, .node = "b"});
    Boot("three", {.vcpus = 4, .node = "c"});
    const uint64_t id = Do(calls::Maintain());
    for (int i = 0; i < 20 && hosts.maintained().empty(); ++i) Wait(1);
    return id;
  }
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HELD_ROOM_FIXTURE_H_
