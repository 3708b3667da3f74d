// The options and the result of rebalancing. See docs/balancing.md.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_PLAN_H_
#define BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scheduler/model/vm_spec.h"
#include "scheduler/operations/resident_vm.h"

namespace blixard::scheduler {

// Each goal has a measure, taken over the nodes that accept VMs.
enum class RebalanceGoal : uint8_t {
  kConsolidate,  // more empty nodes
  kDefragment,   // room for more large VMs
  kBalance,      // a lower standard deviation of node load, in percentage points
  kLoad,         // a lower overload score, from measured load; it repairs no required rule
};

struct RebalanceOptions {
  RebalanceGoal goal = RebalanceGoal::kConsolidate;
  uint32_t max_moves = 10;
  // For kDefragment. Default: the resources, cells and GPUs of the largest listed VM.
  std::optional<VmSpec> large_vm{};
  // Bounds the search, for each 10,000 moves. The default is a few seconds of CPU time.
  uint64_t max_work = 400'000'000;
  LoadOptions load{};  // for kLoad
};

// Why a step of kLoad is worthwhile.
struct LoadGain {
  float gain = 0;              // the least that it takes off the score, plus restored rules
  bool is_for_memory = false;  // otherwise mainly for CPU
  // The day's peak CPU demand, or the memory use, as shares of the node.
  float source_before = 0;
  float source_after = 0;
  float target_after = 0;
  bool restores_rule = false;  // mainly, instead of relieving its source
  bool makes_room = false;     // for a later move; its own gain may be negative
};

// An overloaded node that no VM leaves.
struct StuckNode {
  NodeId node = kNoNode;
  std::string reason{};
  bool is_mild = false;  // no move would be worth its price, even to an idle node
};

struct RebalancePlan {
  std::vector<Move> moves{};  // no VM moves twice
  uint32_t repair_moves = 0;  // this many of the first moves repair group rules
  double before = 0;          // the goal's measure; see PlanRebalance
  double after = 0;
  uint32_t violations_before = 0;  // members in excess of required group rules
  uint32_t violations_after = 0;
  VmSpec large_vm{};                     // the one that kDefragment measured
  bool is_truncated = false;             // the search was cut short, so another run may gain more
  std::vector<LoadGain> load_gains{};    // for kLoad, parallel to `moves`
  std::vector<StuckNode> stuck_nodes{};  // for kLoad, by node ID
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_PLAN_H_
