// Enumerates the sets of VMs whose departure frees some capacity on a node of a draft.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_EJECTIONS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_EJECTIONS_H_

#include <algorithm>
#include <cstddef>

#include "absl/types/span.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/target_search.h"
#include "scheduler/operations/work_costs.h"

namespace blixard::scheduler {

struct Ejection {
  VmList vms{};      // largest first
  size_t cost = 0;   // estimated moves
  Amounts usable{};  // on the node afterwards
};

inline constexpr size_t kSpareSteps = 64;

// A depth-first search with a step limit, in which the first descent is the greedy solution.
// `cost_of(resident)` estimates the moves for one VM. `visit(row, ejection)` is called for sets
// that cover `wanted`, and returns whether the set is enough; if not, the search extends it.
template <class CostOf, class Visit>
class EjectionSearch {
 public:
  EjectionSearch(Draft& draft, const Amounts& wanted, const CostOf& cost_of, const Visit& visit)
      : draft_(draft), wanted_(wanted), cost_of_(cost_of), visit_(visit) {}

  // Returns false if it has reached its step limit.
  bool Run(size_t row, size_t max_cost, size_t spare_steps = kSpareSteps) {
    const Draft::Node& node = draft_.nodes()[row];
    row_ = row;
    max_cost_ = std::min(max_cost, kMaxCost);
    Amounts rest;
    for (const Draft::Resident& resident : node.residents) {
      if (cost_of_(resident) <= max_cost_) rest = rest + resident.size;
    }
    const size_t steps = spare_steps + 2 * node.residents.size();
    steps_left_ = steps;
    current_.usable = node.usable;
    Extend(node.residents, rest);
    draft_.Charge(kScoreWork + node.residents.size() + kEjectionStepWork * (steps - steps_left_));
    return steps_left_ > 0;
  }

 private:
  static constexpr size_t kMaxCost = 1024;  // bounds the recursion

  // `rest` is at least the sum of the affordable `residents`.
  void Extend(absl::Span<const Draft::Resident> residents, const Amounts& rest) {
    const Amounts usable = current_.usable;
    const size_t affordable = max_cost_ - current_.cost;
    Amounts later = rest;
    for (size_t i = 0; i < residents.size() && steps_left_ > 0; ++i) {
      if (!(usable + later).Covers(wanted_)) break;
      const size_t cost = cost_of_(residents[i]);
      if (cost > max_cost_) continue;
      later = later - residents[i].size;
      const bool is_repeat = i > 0 && residents[i].shape == residents[i - 1].shape &&
                             draft_.fleet().room(row_).parts == 0;
      if (is_repeat || cost > affordable) continue;
      --steps_left_;
      const Amounts freed = usable + residents[i].size;
      const bool covers = freed.Covers(wanted_);
      if (!covers && cost == affordable) continue;
      current_.vms.push_back(residents[i].vm);
      current_.cost += cost;
      current_.usable = freed;
      const bool is_enough = covers && visit_(row_, current_);
      if (!is_enough && cost < affordable) Extend(residents.subspan(i + 1), later);
      current_.cost -= cost;
      current_.vms.pop_back();
    }
  }

  Draft& draft_;
  const Amounts wanted_;
  const CostOf& cost_of_;
  const Visit& visit_;
  size_t row_ = 0;
  size_t max_cost_ = 0;
  size_t steps_left_ = 0;
  Ejection current_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_EJECTIONS_H_
