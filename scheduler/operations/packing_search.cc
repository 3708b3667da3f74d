#include "scheduler/operations/packing_search.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/work_costs.h"

namespace blixard::scheduler {
namespace {

// Below this size, one node's failure says little about the next, and retrying is cheap.
constexpr size_t kSmallCluster = 64;
constexpr uint32_t kMaxFailuresAlike = 2;
constexpr size_t kMaxSetsTried = 4;  // of one node in a round
// A pass without chains ends after this, to leave work for the others.
constexpr size_t kMaxFailedCosts = 3;
constexpr size_t kMaxPassesWithoutGain = 32;

struct Strategy {
  TargetWeights targets{};
  float memory_weight = 1;  // against vCPU, in the order of equally cheap gains
};

// One greedy pass. Takes the gains that cost one move, then those that cost two, and so on. Within
// a round the lightest VMs go first, because they use up the least room elsewhere.
class GreedyPass {
 public:
  GreedyPass(Draft& draft, PackingGoal& goal, const Strategy& strategy, size_t max_moves)
      : draft_(draft),
        goal_(goal),
        strategy_(strategy),
        max_moves_(max_moves),
        chains_(draft, strategy.targets) {
    for (const uint32_t row : draft.schedulable_rows()) {
      for (size_t i = 0; i < 2; ++i) {
        total_[i] += static_cast<float>(draft.fleet().room(row).promised[i]);
      }
    }
  }

  void Run() {
    size_t failed_costs = 0;  // in a row, at which it tried in vain
    for (size_t cost = 1; MovesLeft() > 0 && !draft_.MustStop();) {
      if (RunRound(cost)) {
        failed_costs = 0;
        continue;
      }
      failed_costs += !failures_.empty();
      if (cost >= MovesLeft() || (!strategy_.targets.uses_chains && failed_costs > kMaxFailedCosts))
        break;
      cost += cost < 8 ? 1 : cost < 64 ? cost / 2 : 4 * cost;
    }
  }

 private:
  struct Gain {
    VmList vms{};
    std::pair<size_t, float> rank{};
  };

  size_t MovesLeft() const { return max_moves_ - draft_.moves().size(); }

  uint64_t HashShapes(const VmList& vms) const {
    uint64_t hash = 0;
    for (const uint32_t vm : vms)
      hash = (hash + draft_.resident(vm).shape + 1) * 0x9e3779b97f4a7c15;
    return hash;
  }

  std::optional<Gain> FindGain(size_t row, size_t max_cost, absl::Span<const uint64_t> tried = {}) {
    std::optional<Gain> best;
    draft_.Charge(kGainWork);
    goal_.ForEachGain(row, chains_, max_cost, [&](const Ejection& ejection) {
      const Amounts size = ejection.usable - draft_.nodes()[row].usable;
      const std::pair rank(
          ejection.cost, static_cast<float>(size.of[0]) / total_[0] +
                             strategy_.memory_weight * static_cast<float>(size.of[1]) / total_[1]);
      if (best && rank >= best->rank) return;
      const uint64_t shapes = HashShapes(ejection.vms);
      if (std::ranges::contains(tried, shapes)) return;
      const auto failed = failures_.find(shapes);
      if (failed == failures_.end() || failed->second < kMaxFailuresAlike) {
        best = Gain{.vms = ejection.vms, .rank = rank};
      }
    });
    return best;
  }

  void Forget() {
    chains_.ForgetEstimates();
    failures_.clear();
  }

  bool RunRound(size_t max_cost) {
    Forget();
    std::vector<std::tuple<float, uint32_t>> order;
    for (const uint32_t row : draft_.schedulable_rows()) {
      if (const auto gain = FindGain(row, max_cost)) order.emplace_back(gain->rank.second, row);
    }
    std::ranges::sort(order);
    draft_.Charge(kSortWork * order.size());
    const size_t start = draft_.moves().size();
    for (const auto& [weight, row] : order) {
      if (MovesLeft() == 0 || draft_.MustStop()) break;
      if (draft_.schedulable_rows().size() <= kSmallCluster) Forget();
      TakeGain(row, std::min(max_cost, MovesLeft()));
    }
    return draft_.moves().size() > start;
  }

  void TakeGain(size_t row, size_t max_cost) {
    const size_t start = draft_.moves().size();
    absl::InlinedVector<uint64_t, kMaxSetsTried> tried;
    while (tried.size() < kMaxSetsTried) {
      const std::optional<Gain> gain = FindGain(row, max_cost, tried);
      if (!gain || chains_.MoveAll(gain->vms, max_cost)) break;
      ++failures_[tried.emplace_back(HashShapes(gain->vms))];
    }
    for (size_t i = start; i < draft_.moves().size(); ++i) {
      goal_.Protect(draft_.source(draft_.moves()[i].vm));
    }
  }

  Draft& draft_;
  PackingGoal& goal_;
  const Strategy strategy_;
  const size_t max_moves_;
  ChainSearch chains_;
  std::array<float, 2> total_ = {1, 1};           // vCPU and memory of the cluster
  memory::FlatMap<uint64_t, uint32_t> failures_;  // in this round, by HashShapes
};

Strategy Vary(Strategy strategy, memory::SplitMix& random) {
  TargetWeights& targets = strategy.targets;
  for (float* weight : {&targets.left[0], &targets.left[1], &targets.uneven, &targets.sparse,
                        &targets.displaced, &strategy.memory_weight}) {
    constexpr std::array kFactors = {0.2F, 0.5F, 1.0F, 1.0F, 2.0F, 5.0F};
    *weight = std::clamp(*weight * kFactors[random.Below(kFactors.size())], 0.01F, 20.0F);
  }
  return strategy;
}

// Which weights pack best depends on the scarce resource and on the VM sizes. So the greedy pass is
// repeated, hill climbing over its weights from a fixed seed, and the best plan wins.
class PassSearch {
 public:
  PassSearch(Draft& draft, PackingGoal& goal, size_t max_moves)
      : draft_(draft),
        goal_(goal),
        max_moves_(max_moves),
        start_(draft.moves().size()),
        best_(draft.moves()),
        best_measure_(ProtectAll(draft, goal)) {}

  // Starts no further pass once the draft's work has reached `max_work`. Returns whether the first
  // pass was complete.
  bool Climb(Strategy best_strategy, uint64_t max_work) {
    const size_t patience =
        std::min(kMaxPassesWithoutGain, 1 + draft_.schedulable_rows().size() / 4);
    memory::SplitMix random(1);
    Rank best = Run(best_strategy);
    const bool is_complete = !draft_.MustStop();
    for (size_t passes = 1; passes < patience && !draft_.MustStop() && draft_.work() < max_work;
         ++passes) {
      const Strategy strategy = Vary(best_strategy, random);
      const Rank rank = Run(strategy);
      if (rank < best) continue;
      if (rank.first > best.first) passes = 0;
      best = rank;
      best_strategy = strategy;
    }
    return is_complete;
  }

  void Finish() {
    for (size_t i = start_; i < best_.size(); ++i) draft_.Append(best_[i]);
  }

 private:
  using Rank = std::pair<uint64_t, size_t>;  // the measure, and the moves left

  Rank Run(const Strategy& strategy) {
    GreedyPass(draft_, goal_, strategy, max_moves_).Run();
    const Rank rank(ProtectAll(draft_, goal_), max_moves_ - draft_.moves().size());
    if (rank >= Rank(best_measure_, max_moves_ - best_.size())) {
      best_ = draft_.moves();
      best_measure_ = rank.first;
    }
    draft_.Truncate(start_);
    ProtectAll(draft_, goal_);
    return rank;
  }

  Draft& draft_;
  PackingGoal& goal_;
  const size_t max_moves_;
  const size_t start_;
  std::vector<Draft::Entry> best_;
  uint64_t best_measure_;
};

}  // namespace

// Chains can use up the work before they use the moves, so the passes without them go first. The
// very first sends each VM to the fullest node, and no plan is worse than that.
bool ImprovePacking(Draft& draft, PackingGoal& goal, size_t max_moves) {
  PassSearch search(draft, goal, max_moves);
  search.Climb({.targets = {.uneven = 0, .sparse = 0, .uses_chains = false}}, 0);
  if (AmountsOf(draft.large_vm()) != Amounts{})
    search.Climb({.targets = {.spoiled = 10, .uses_chains = false}}, draft.work_limit() / 3);
  const bool is_complete = search.Climb({}, UINT64_MAX);
  search.Finish();
  return is_complete;
}

}  // namespace blixard::scheduler
