// The fixture of the lifecycle tests.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_FIXTURE_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_FIXTURE_H_

#include <cstdint>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {

struct WithHosts {
  SimulatedHosts hosts;
};

class LifecycleTest : public testing::Test, public WithHosts, public TestCluster {
 protected:
  static constexpr int kLease = 40;

  explicit LifecycleTest(TransitionChecks transitions = {})
      : TestCluster(hosts, "", std::move(transitions)) {}

  // One node for each letter. Owners manage the first kind, and agents the second.
  void AddNodes(const std::string& letters, uint32_t vcpus = 8) {
    for (const char letter : letters)
      Do(calls::AddNode({.name = {letter}, .capacity = Size(vcpus)}));
  }
  void AddHosts(const std::string& letters, uint32_t vcpus = 8) {
    AddNodes(letters, vcpus);
    for (const char letter : letters) hosts[{letter}] = {};
    Wait(2);
  }
  void AddHostsWithTemplate(const std::string& letters) {
    AddHosts(letters);
    for (const char letter : letters) hosts.Install({letter}, "t");
    Wait(2);
  }
  void Boot(const std::string& vm, const Wish& wish) {
    Do(calls::Submit(vm, wish));
    Wait(2);
  }
  uint64_t PowerOffAndFence(const std::string& node) {
    hosts[node].PowerOff();
    return Do(calls::Fence(node, Node(node).incarnation()));
  }

  NodeId IdOf(const std::string& node) const { return state().ledger().fleet().Find(node); }
  const stored::NodeRecord& Node(const std::string& node) const { return table().node(IdOf(node)); }
  uint32_t UsedVcpus(const std::string& node) const {
    return state().ledger().fleet().view(IdOf(node)).used.vcpu_milli / 1000;
  }
  uint64_t VmIdOf(const VmKey& vm) const {
    return static_cast<uint64_t>(state().FindVm(vm).value().id);
  }
  VmStatus Status(const VmKey& vm) const { return FindVmStatus(state(), vm).value(); }
  // Empty if the VM is not placed.
  std::string NodeOf(const VmKey& vm) const {
    return std::string(DescribeVm(state(), vm).value_or(VmDetails{}).node_name.view());
  }
  const stored::Operation& Op(uint64_t id) const { return table().operation(id); }

  void ExpectRunsOnlyOn(const char* vm, const std::string& node) const {
    EXPECT_THAT(hosts.HostsOf(vm), testing::ElementsAre(node)) << vm;
    EXPECT_EQ(NodeOf(vm), node) << vm;
    EXPECT_EQ(Status(vm).observed, stored::VM_RUNNING) << vm;
  }
  void ExpectBlocked(uint64_t id, const std::string& vm, const std::string& reason) const {
    EXPECT_TRUE(Op(id).blocked());
    EXPECT_EQ(Op(id).blocked_vm(), vm);
    EXPECT_THAT(Op(id).reason(), testing::HasSubstr(reason));
  }
  void ExpectRefused(const Call& call, OutcomeCode code, const std::string& message) {
    const StateDigest before = state().placement_digest();
    const Reply reply = Try(call);
    EXPECT_EQ(reply.code, code) << reply.message;
    EXPECT_THAT(reply.message, testing::HasSubstr(message));
    EXPECT_EQ(state().placement_digest(), before);
  }
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_FIXTURE_H_
