// Replays a plan with its own arithmetic. It reads only specs, and uses neither the planners, nor
// the filters, nor the ledger's counts.
#ifndef BLIXARD_TESTS_SCHEDULER_OPERATIONS_PLAN_CHECKER_H_
#define BLIXARD_TESTS_SCHEDULER_OPERATIONS_PLAN_CHECKER_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/operations/resident_vm.h"
#include "tests/scheduler/operations/test_cluster.h"

namespace blixard::scheduler {

class PlanChecker {
 public:
  // `cluster` must outlive the checker.
  explicit PlanChecker(const TestCluster& cluster);

  // Applies the moves, and returns the first fault or an empty string.
  std::string Replay(absl::Span<const Move> moves);
  // `large_vm` may ask for cells, but not for GPUs.
  double Measure(RebalanceGoal goal, const VmSpec& large_vm) const;

 private:
  // By name, such as "vcpu", "memory of cell 1" or "gpu 0".
  using Quantities = std::map<std::string, int64_t>;
  struct Node {
    NodeSpec spec{.name = "", .cordoned = true};
    std::vector<std::string> gpus{};
    Quantities physical{};
    Quantities allocatable{};
    Quantities free{};
    int64_t vms = 0;
  };

  static Quantities Needs(const VmSpec& vm, const Holding& holding);
  static Node MakeNode(const NodeSpec& spec);
  bool Admits(const Node& node, const Claim& claim) const;
  int64_t CountSlots(const Node& node, const VmSpec& vm) const;
  void Book(const VmSpec& vm, const Holding& holding, int64_t sign);
  std::string CheckArrival(const Move& move);
  int64_t Breach(const ResidentVm& vm, GroupTable::GroupId group, const GroupRule& rule) const;
  std::vector<int64_t> Breaches(absl::Span<const Move> step) const;

  const GroupTable& groups_;
  const TenantTable& tenants_;
  std::vector<Node> nodes_;
  std::vector<ResidentVm> vms_;
  std::map<GroupTable::GroupId, std::vector<uint64_t>> members_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_OPERATIONS_PLAN_CHECKER_H_
