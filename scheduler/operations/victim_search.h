// Chooses the victims for one preemptor, node by node.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_VICTIM_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_VICTIM_SEARCH_H_

#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/operations/ties.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

using Victims = std::vector<const ResidentVm*>;

// Branch and bound over the subsets of a node's VMs. The most useful VMs come first, so the first
// descent is the greedy solution and the step limit only cuts off improvements. Amounts prune the
// search, and the filters confirm each solution.
class VictimSearch {
 public:
  // Whether `vm` may be evicted in addition to `chosen`.
  using MayEvict = absl::FunctionRef<bool(const ResidentVm& vm, const Victims& chosen)>;

  // The arguments must outlive the search.
  VictimSearch(Engine& engine, const Claim& claim, MayEvict may_evict);

  // Keeps the node if it beats the best so far: by fewer victims, then by the lower top priority,
  // then by the lower sum of priorities. The preemptor must not fit there without victims.
  void Consider(size_t row, absl::Span<const ResidentVm> vms);

  NodeId node() const { return node_; }  // kNoNode until a solution is found
  const Victims& victims() const { return best_; }

 private:
  using Cost = std::tuple<size_t, int32_t, int64_t>;
  struct Candidate {
    const ResidentVm* vm = nullptr;
    Amounts size{};
    float usefulness = 0;
    Amounts largest_from_here{};
    Amounts sum_from_here{};
  };

  static Cost CostOf(const Victims& victims);
  float Usefulness(const ResidentVm& vm, const Amounts& free) const;
  bool MayReach(const Candidate& next, const Amounts& free) const;
  void Extend(size_t first, const Amounts& free);
  bool FitsWithout(const Victims& victims);
  void KeepNecessary(Victims victims);

  Engine& engine_;
  const Claim& claim_;
  const MayEvict may_evict_;
  const Amounts wanted_;

  size_t row_ = 0;
  size_t steps_left_ = 0;
  std::vector<Candidate> candidates_;
  Victims chosen_;

  NodeId node_ = kNoNode;
  Victims best_;
  Cost best_cost_{UINT32_MAX, 0, 0};
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_VICTIM_SEARCH_H_
