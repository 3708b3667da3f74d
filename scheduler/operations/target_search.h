// Finds the best target nodes in a draft, for single VMs and for VMs tied by affinity.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_TARGET_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_TARGET_SEARCH_H_

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <tuple>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/index/node_set.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/draft.h"

namespace blixard::scheduler {

using VmList = absl::InlinedVector<uint32_t, 8>;

// The weights of a target's score. Lower scores are better, so the defaults mean best fit. A draft
// that is balancing has the costs of its LoadTerm as scores instead.
struct TargetWeights {
  std::array<float, Amounts::kSize> left = {1, 1, 0.1F, 2};  // the shares that stay free
  float uneven = 0.25F;     // the difference between the free shares of vCPU and memory
  float sparse = 0.25F;     // the node has few VMs, so it may be cheap to clear
  float displaced = 0.25F;  // the size of the VMs that must leave the target first
  float spoiled = 0;        // see Draft::SpoilsSlot
  bool uses_chains = true;  // otherwise no VM leaves a target
};
inline constexpr TargetWeights kLeastLoaded = {.left = {-1, -1, 0, 0}, .uneven = 0, .sparse = 0};

class TargetSearch {
 public:
  TargetSearch(Draft& draft, const TargetWeights& weights) : draft_(draft), weights_(weights) {}

  // The score of a node that has `left` usable after the move.
  float Score(const Draft::Node& node, const Amounts& left) const {
    std::array<float, Amounts::kSize> share{};
    float score = 0;
    for (size_t i = 0; i < Amounts::kSize; ++i) {
      share[i] = static_cast<float>(left.of[i]) * node.per_unit[i];
      score += weights_.left[i] * share[i];
    }
    if (node.arrivals == 0)
      score += weights_.sparse * 4 / static_cast<float>(node.residents.size() + 1);
    return score + weights_.uneven * std::abs(share[0] - share[1]);
  }
  const TargetWeights& weights() const { return weights_; }

  // Calls `visit(row)` for the open nodes, one window at a time, until `has_result()` or
  // `max_nodes`. Like kube-scheduler, it scores only part of a large cluster, and the next scan
  // continues from there.
  void Scan(const auto& visit, const auto& has_result, size_t max_nodes = SIZE_MAX) {
    const absl::Span<const Draft::Node> nodes = draft_.nodes();
    const size_t window =
        draft_.load() != nullptr || nodes.size() > kLargeCluster ? kWindow / 4 : kWindow;
    const size_t windows = (nodes.size() + window - 1) / window;
    const size_t first = next_window_++;
    for (size_t i = 0;
         i < std::min(windows, max_nodes / window) && !has_result() && !draft_.MustStop(); ++i) {
      const size_t begin = (first + i) % windows * nodes.size() / windows;
      const size_t end = ((first + i) % windows + 1) * nodes.size() / windows;
      for (size_t row = begin; row < end; ++row) {
        if (nodes[row].closures == 0) visit(row);
      }
      draft_.Charge(end - begin);
    }
    if (!has_result() && max_nodes / window < windows) draft_.NoteCut();
  }

  // The best row that takes the VM now with a score below `limit`, or kNoRow.
  size_t FindTarget(uint32_t vm, float limit = kAnyCost);

  // Moves `vm` in one step with VMs tied to it, at most `max_moves` in all. Tries those in each of
  // its affinity domains, and then the whole closure.
  bool MoveWithTies(uint32_t vm, size_t max_moves, float limit = kAnyCost);

 private:
  static constexpr size_t kWindow = 2048;
  // Its plans are long, and the work must last for all of their moves.
  static constexpr size_t kLargeCluster = 32'768;

  struct Wanted {
    uint32_t vm = 0;
    Amounts size{};
    VmList released{};  // for a unit: the VMs that must go to this node
    float limit = kAnyCost;
  };

  size_t FindBest(const Wanted& wanted, absl::FunctionRef<bool(size_t)> accepts);
  VmList TiedInDomain(uint32_t vm, GroupTable::GroupId group,
                      const GroupTable::RuleView& rule) const;
  bool MoveUnit(VmList unit, float limit);
  void AddTiedToNode(Wanted& wanted) const;
  std::vector<Draft::Entry> TryUnit(const VmList& unit, float limit,
                                    std::vector<size_t>& tried_rows);

  Draft& draft_;
  const TargetWeights weights_;
  size_t next_window_ = 0;
};

inline void SortLargestFirst(const Draft& draft, VmList& vms) {
  std::ranges::sort(vms, std::greater(),
                    [&](uint32_t vm) { return std::tuple(SizeRank(draft.resident(vm).size), vm); });
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_TARGET_SEARCH_H_
