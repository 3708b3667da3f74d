// What a move gains and costs under RebalanceGoal::kLoad, in units of the overload score. The
// common searches score their targets with it.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_LOAD_TERM_H_
#define BLIXARD_SCHEDULER_OPERATIONS_LOAD_TERM_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

inline constexpr float kAnyCost = std::numeric_limits<float>::infinity();

// A move's profit is its relief, less its cost and its price. VMs are identified as in Draft, and
// must not have moved yet. Not thread-safe.
class LoadTerm {
 public:
  using Vms = absl::Span<const uint32_t>;

  // VMs that move to one node.
  struct Arrival {
    Load load{};
    const ResidentVm* alone = nullptr;  // if set, its preferred rules count

    float memory_mib() const { return load.memory_mib + load.unknown_memory_mib; }
  };

  // The arguments must outlive it. Adds its effort to `work`.
  LoadTerm(const Ledger& ledger, absl::Span<const ResidentVm> vms, const LoadOptions& options,
           uint64_t& work);

  absl::Span<const NodeLoad> nodes() const { return nodes_; }
  // Without enough history, a VM relieves nothing and arrives as fully busy.
  bool HasHistory(uint32_t vm) const;
  float Price(Vms vms) const;
  float least_price() const;

  // What the node of `leaving` loses of its score.
  NodeLoad::Score ComputeRelief(Vms leaving);
  // No cost of this VM is below the negated result.
  float ComputeMostRuleGain(uint32_t vm) const;

  Arrival Describe(Vms vms);
  // What the row adds to its score, less the worth of restored rules. Returns kAnyCost unless that
  // is below `limit`, and if the row's memory could go past 100 %.
  float ComputeCost(const Arrival& arrival, size_t row, float limit = kAnyCost);
  // The same once `leaving` have left the row, less their relief.
  float ComputeCostAfter(const Arrival& arrival, size_t row, Vms leaving);
  // The same if the VMs needed no memory.
  float ComputeCpuCost(const Arrival& arrival, size_t row);
  bool HasMemory(const Arrival& arrival, size_t row) const;

  // With a sign of -1, these undo themselves.
  void Leave(uint32_t vm, float sign = 1);
  void Arrive(uint32_t vm, size_t row, float sign = 1);
  // Takes only the VM's CPU load off its node, so that VMs which make way for it may go there.
  void Lift(uint32_t vm, float sign = 1);

 private:
  struct Decoded {
    uint32_t vm = UINT32_MAX;
    bool has_history = false;
    Load load{};
  };

  // Valid until the next call.
  const Decoded& Decode(uint32_t vm);
  size_t source(uint32_t vm) const { return Fleet::RowOf(vms_[vm].holding.node); }
  float ComputeBaseCost(const Arrival& arrival, size_t row);
  void Change(size_t row, const Load& load, float sign);

  const Ledger& ledger_;
  const absl::Span<const ResidentVm> vms_;
  const LoadOptions& options_;
  uint64_t& work_;
  std::vector<NodeLoad> nodes_;
  const float burst_factor_;              // of the price of a move for CPU load
  std::vector<NodeLoad::Score> highest_;  // by row
  std::vector<Decoded> decoded_;          // a direct-mapped cache
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_LOAD_TERM_H_
