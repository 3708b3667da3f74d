// A ledger with its engine and its list of VMs, for tests and benchmarks of the operation planners.
#ifndef BLIXARD_TESTS_SCHEDULER_OPERATIONS_TEST_CLUSTER_H_
#define BLIXARD_TESTS_SCHEDULER_OPERATIONS_TEST_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// A VM's ID is its position in `vms`.
struct TestCluster {
  TestCluster() = default;
  // Copies the state of a scheduler.
  TestCluster(const Scheduler& scheduler, absl::Span<const PlacedVm> placed);

  // With 1 GiB per vCPU.
  static Resources Vcpus(uint32_t vcpus) {
    return {.vcpu_milli = vcpus * 1000, .memory_mib = vcpus * 1024};
  }

  // The node is named after its ID: n1, n2 and so on.
  NodeId AddNode(uint32_t vcpus, const std::string& rack = "a");
  void DefineGroup(const std::string& name, const GroupRule& rule);
  Claim Resolve(const PlaceRequest& request);
  Claim Resolve(uint32_t vcpus, const std::vector<std::string>& groups = {});
  // Both book the VM regardless of capacity and rules.
  ResidentVm& AddVm(const Claim& claim, const Holding& holding);
  ResidentVm& AddVm(NodeId node, uint32_t vcpus, const std::vector<std::string>& groups = {});
  void Apply(absl::Span<const Move> moves);

  Ledger ledger;
  Engine engine{ledger, {}};
  std::deque<VmSpec> specs;
  std::vector<ResidentVm> vms;
};

inline constexpr auto kNeverCancelled = [] { return false; };

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_OPERATIONS_TEST_CLUSTER_H_
