#include "scheduler/operations/balance_search.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <queue>
#include <set>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/target_search.h"
#include "scheduler/operations/work_costs.h"

namespace blixard::scheduler {
namespace {

// Smaller differences in load are not worth a migration.
constexpr double kMinLoadGap = 0.01;
// Far above rounding errors, so that a move and its reverse never both count as gains.
constexpr double kMinGain = 1e-7;
// Nodes differ in size, so the least loaded node is not always the best target.
constexpr size_t kTargetsCompared = 8;
// A step this close to the best estimate is taken without evaluating the others again.
constexpr double kGoodEnough = 0.995;
// At first, the search for one VM ends after this many nodes that have room but bring no gain.
constexpr size_t kMaxUselessTargets = 128;

// Above this many nodes, building the queues would take most of the work, so rounds are longer.
constexpr size_t kLargeCluster = 16'384;

double LoadOf(const NodeRoom& room, double vcpu_milli, double memory_mib) {
  return (vcpu_milli / std::max(room.promised[0], 1) + memory_mib / std::max(room.promised[1], 1)) /
         2;
}

double LoadOf(const NodeRoom& room) { return 1 - LoadOf(room, room.free[0], room.free[1]); }

// Lazy greedy: repeats the step with the highest gain per move. Gains mostly shrink as the load
// evens out, so only the head of a queue of earlier gains has to be evaluated again. They
// grow when a departure makes room for a larger VM, so each short round starts a new queue.
class Balancer {
 public:
  Balancer(Draft& draft, size_t max_moves)
      : draft_(draft),
        max_moves_(max_moves),
        targets_(draft, kLeastLoaded),
        load_(draft.nodes().size()) {
    for (const uint32_t row : draft.schedulable_rows()) Update(row);
  }

  // Returns whether it moved anything.
  bool RunRound() {
    const size_t start = draft_.moves().size();
    const size_t end = std::min(
        max_moves_, start + 4 + by_load_.size() / (by_load_.size() > kLargeCluster ? 32 : 128));
    first_with_room_.clear();
    std::priority_queue<std::pair<double, uint32_t>> queue;
    for (const uint32_t row : draft_.schedulable_rows()) {
      const double gap = load_[row] - by_load_.begin()->first;
      if (gap < kMinLoadGap) continue;
      for (const Draft::Resident& resident : draft_.nodes()[row].residents) {
        // The gain if the least loaded node had the same size and took the VM.
        const double share = std::min(ShareOf(resident.vm, row), gap / 2);
        queue.emplace(2 * share * (gap - share), resident.vm);
      }
    }
    draft_.Charge(kQueuePushWork * queue.size());
    while (!queue.empty() && draft_.moves().size() < end && !draft_.MustStop()) {
      const uint32_t vm = queue.top().second;
      queue.pop();
      draft_.Charge(kQueuePopWork);
      if (!draft_.CanMove(vm)) continue;
      Step step = FindSingleMove(vm);
      if (step.moves.empty()) step = FindTiedStep(vm);
      if (step.moves.empty()) continue;
      if (!queue.empty() && step.gain < kGoodEnough * queue.top().first) {
        queue.emplace(step.gain, vm);
      } else {
        Take(step);
      }
    }
    return draft_.moves().size() > start;
  }

  // Small nodes that bring no gain may hide a larger one that does. Returns false if all are equal.
  bool StopCuttingSearches() {
    max_useless_ = SIZE_MAX;
    const absl::Span<const uint32_t> rows = draft_.schedulable_rows();
    return rows.size() > kMaxUselessTargets && std::ranges::any_of(rows, [&](uint32_t row) {
             return draft_.nodes()[row].per_unit != draft_.nodes()[rows[0]].per_unit;
           });
  }

 private:
  struct Step {
    std::vector<Draft::Entry> moves{};
    double gain = kMinGain;  // per move
  };
  using LoadAndRow = std::pair<double, size_t>;
  using LoadChange = std::pair<size_t, double>;

  double ShareOf(uint32_t vm, size_t row) const {
    const Amounts& size = draft_.resident(vm).size;
    return LoadOf(draft_.fleet().room(row), size.of[0], size.of[1]);
  }

  // The decrease of the sum of squared deviations. The mean moves too if nodes differ in size.
  double GainOf(const auto& changes) const {
    const auto nodes = static_cast<double>(by_load_.size());
    double gain = 0;
    double total = 0;
    for (const auto& [row, change] : changes) {
      gain -= change * (2 * (load_[row] - sum_ / nodes) + change);
      total += change;
    }
    return gain + total * total / nodes;
  }

  // The least loaded node with room, continuing from the round's last search for this size.
  std::set<LoadAndRow>::const_iterator SkipFull(const Amounts& size) {
    LoadAndRow& first = first_with_room_[size];
    auto next = by_load_.lower_bound(first);
    for (; next != by_load_.end() && !draft_.nodes()[next->second].usable.Covers(size); ++next) {
      first = *next;
      draft_.Charge(kOrderedVisitWork);
    }
    return next;
  }

  Step FindSingleMove(uint32_t vm) {
    const size_t source = draft_.source(vm);
    const LoadChange relief(source, -ShareOf(vm, source));
    Step best;
    size_t compared = 0;
    size_t useless = 0;
    for (auto next = SkipFull(draft_.resident(vm).size); next != by_load_.end(); ++next) {
      const auto [load, row] = *next;
      if (load > load_[source] - kMinLoadGap) break;
      if (!best.moves.empty() && ++compared == kTargetsCompared) break;
      draft_.Charge(kOrderedVisitWork);
      if (!draft_.nodes()[row].usable.Covers(draft_.resident(vm).size)) continue;
      const double gain = GainOf(std::array{relief, LoadChange(row, ShareOf(vm, row))});
      if (gain <= best.gain && ++useless == max_useless_) break;
      if (gain <= best.gain || !draft_.Accepts(vm, row)) continue;
      best = {.moves = {{.vm = vm, .to = draft_.PickHolding(vm, row)}}, .gain = gain};
    }
    return best;
  }

  Step FindTiedStep(uint32_t vm) {
    const size_t start = draft_.moves().size();
    if (!targets_.MoveWithTies(vm, max_moves_ - start)) return {};
    const auto moves = absl::MakeSpan(draft_.moves()).subspan(start);
    Step step = {.moves = {moves.begin(), moves.end()}};
    draft_.Truncate(start);
    std::map<size_t, double> changes;
    for (const Draft::Entry& move : step.moves) {
      const size_t from = draft_.source(move.vm);
      const size_t to = Fleet::RowOf(move.to.node);
      if (IsMeasured(from)) changes[from] -= ShareOf(move.vm, from);
      changes[to] += ShareOf(move.vm, to);
    }
    step.gain = GainOf(changes) / static_cast<double>(step.moves.size());
    return step.gain > kMinGain ? step : Step{};
  }

  void Take(const Step& step) {
    for (const Draft::Entry& move : step.moves) {
      draft_.Append(move);
      Update(draft_.source(move.vm));
      Update(Fleet::RowOf(move.to.node));
    }
  }

  bool IsMeasured(size_t row) const { return draft_.nodes()[row].closures == 0; }

  void Update(size_t row) {
    if (!IsMeasured(row)) return;
    by_load_.erase({load_[row], row});
    const double load = LoadOf(draft_.fleet().room(row));
    sum_ += load - std::exchange(load_[row], load);
    by_load_.emplace(load, row);
  }

  Draft& draft_;
  const size_t max_moves_;
  TargetSearch targets_;
  std::vector<double> load_;  // by row
  std::set<LoadAndRow> by_load_;
  std::map<Amounts, LoadAndRow> first_with_room_;
  double sum_ = 0;
  size_t max_useless_ = kMaxUselessTargets;
};

}  // namespace

double ComputeLoadDeviation(const Draft& draft) {
  const absl::Span<const uint32_t> rows = draft.schedulable_rows();
  const auto nodes = static_cast<double>(rows.size());
  double mean = 0;
  for (const uint32_t row : rows) mean += LoadOf(draft.fleet().room(row)) / nodes;
  double variance = 0;
  for (const uint32_t row : rows) {
    variance += std::pow(LoadOf(draft.fleet().room(row)) - mean, 2) / nodes;
  }
  return 100 * std::sqrt(variance);
}

bool ImproveBalance(Draft& draft, size_t max_moves) {
  Balancer balancer(draft, max_moves);
  while (balancer.RunRound()) {
  }
  if (balancer.StopCuttingSearches()) {
    while (balancer.RunRound()) {
    }
  }
  return !draft.MustStop();
}

}  // namespace blixard::scheduler
