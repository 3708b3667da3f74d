// A cluster whose hosts run the replicas, for the tests of fences and rolling maintenance.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_FIXTURE_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_FIXTURE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "scheduler/replicated/leader/maintenance_driver.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {

// The hosts a, b and c run the replicas 1, 2 and 3.
class RolloutSafetyTest : public LifecycleTest {
 protected:
  using Steering = calls::Body::MaintenanceEvent;
  static constexpr stored::Eviction kStop = stored::EVICTION_STOP;

  RolloutSafetyTest() {
    for (const std::string name : {"a", "b", "c", "d"}) {
      NodeSpec node = {.name = name, .capacity = Size(8)};
      if (name != "d")
        node.labels = {{std::string(kReplicaLabel), std::to_string(name[0] - 'a' + 1)}};
      Do(calls::AddNode(node));
      hosts[name] = {};
      hosts.Install(name, "t");
      hosts.SetCpu(name, "avx,base");
    }
    Wait(3);
  }

  void Add(const std::string& vm, Wish wish) {
    wish.template_name = "t";
    Boot(vm, wish);
  }
  void WaitUntil(const std::function<bool()>& condition) {
    for (int i = 0; i < 1000 && !condition(); ++i) Wait(1);
    ASSERT_TRUE(condition()) << Op(table().FindMaintenance()).reason();
  }
  void AwaitHandOver(const std::string& node) {
    WaitUntil([&] { return Node(node).in_maintenance(); });
  }
  void AwaitSuccess(uint64_t id) {
    WaitUntil([&] { return Op(id).state() == stored::Operation::SUCCEEDED; });
  }
  bool IsCordoned(const std::string& node) const {
    return state().ledger().fleet().is_cordoned(IdOf(node));
  }
  // The first node for which the fence command starts within five leases, if any.
  std::string FindFenced() {
    for (int i = 0; i < 5 * kLease; ++i, Wait(1)) {
      if (const auto target = NextToFence()) return target->node;
    }
    return "";
  }
  stored::Operation Preview(const calls::Rollout& rollout) const {
    const std::string request = calls::Maintain(rollout).Encode({1, 1});
    return PredictMaintenance(planner(), DecodeRequest(request).value(), replicas(),
                              [] { return false; })
        .value()
        .operations.at(0);
  }
  // The second host then awaits its confirmation.
  uint64_t ReturnFirstHost() {
    const uint64_t id = Do(calls::Maintain({.runs_command = false}));
    AwaitHandOver("a");
    Do(calls::Steer(Steering::CONFIRM, "a"));
    AwaitHandOver("b");
    return id;
  }
  // Applies `damage` to the first host during its reboot.
  uint64_t RollOutBadPatch(const std::function<void()>& damage) {
    for (const std::string node : {"a", "b"}) {
      for (const char* suffix : {"-x", "-y"}) Add(node + suffix, {.node = node});
    }
    const uint64_t id = Do(calls::Maintain());
    AwaitHandOver("a");
    damage();
    Wait(200);
    EXPECT_THAT(hosts.maintained(), testing::ElementsAre("a"));
    return id;
  }
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_ROLLOUT_FIXTURE_H_
