#include "scheduler/operations/load_search.h"

#include <algorithm>
#include <queue>
#include <set>
#include <utility>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/load_term.h"
#include "scheduler/operations/stuck_nodes.h"

namespace blixard::scheduler {
namespace {

// More VMs than this would take longer to move than their load stays the same.
constexpr size_t kMaxTiedLoadMoves = 16;
// Per MiB. Running out of memory kills guests, so it outweighs any CPU load.
constexpr double kShortageWeight = 1e8;
constexpr const char* kCutShort = "the search was cut short";

double WorthOf(const NodeLoad::Score& relief) {
  return relief.total() + kShortageWeight * relief.shortage_mib;
}

// Lazy greedy: repeats the step whose gain exceeds its price by most. A step gains at most what its
// source loses, so the queue starts with that, and targets are searched only for its head.
class LoadSearch {
 public:
  LoadSearch(Draft& draft, const RebalanceOptions& options, RebalancePlan& plan)
      : draft_(draft),
        load_(*draft.load()),
        options_(options),
        plan_(plan),
        chains_(draft, {.uses_chains = false}),
        departed_mib_(draft.nodes().size()),
        unfinished_(draft.nodes().size()) {}

  void Run() {
    plan_.before = Measure();
    const std::vector<Overload> overloads = FindOverloads(load_.nodes());
    ListCandidates();
    // If every node is busy, the bounds say little, and there is no time to evaluate them all.
    const uint64_t start = draft_.work();
    draft_.SetWorkLimit(start + std::min(options_.max_work, UINT64_MAX - start));
    while (CanGoOn() && draft_.work() - start < options_.max_work / 8) TryNext(Order::kBestFirst);
    while (CanGoOn() && draft_.work() - start < options_.max_work / 2) TryNext(Order::kAsQueued);
    if (CanGoOn()) Shuffle();
    while (CanGoOn()) TryNext(Order::kAsQueued);
    plan_.is_truncated = draft_.MustStop();
    for (; !queue_.empty(); queue_.pop()) {
      unfinished_[draft_.source(queue_.top().vm)] =
          plan_.is_truncated ? kCutShort : "other nodes have used up the moves of this round";
    }
    for (const uint32_t vm : deferred_) load_.Leave(vm, -1);
    plan_.after = Measure();
    plan_.stuck_nodes = ExplainStuckNodes(draft_, overloads, unfinished_);
  }

 private:
  enum class Order : uint8_t { kBestFirst, kAsQueued };
  enum class Means : uint8_t { kAlone, kWithTies, kByChain };
  struct Candidate {
    double profit = 0;  // a bound, or the result of an earlier search
    uint32_t vm = 0;
    Means means = Means::kAlone;

    friend auto operator<=>(const Candidate&, const Candidate&) = default;
  };
  struct Step {
    std::vector<Draft::Entry> moves{};
    double profit = 0;
    std::vector<float> gains{};  // parallel to the moves
    LoadGain gain{};
  };

  double Measure() const {
    double sum = 0;
    for (const NodeLoad& node : load_.nodes()) sum += node.ComputeLeastScore().total();
    return sum;
  }

  size_t moves_left() const { return options_.max_moves - draft_.moves().size(); }
  bool CanGoOn() { return !queue_.empty() && moves_left() > 0 && !draft_.MustStop(); }

  // The VMs that leave the candidate's node.
  VmList ListLeaving(const Candidate& candidate) const {
    const absl::Span<const uint32_t> unit = candidate.means == Means::kWithTies
                                                ? draft_.ties().closure(candidate.vm)
                                                : absl::MakeConstSpan(&candidate.vm, 1);
    VmList leaving;
    for (const uint32_t vm : unit) {
      if (draft_.source(vm) == draft_.source(candidate.vm) && draft_.CanMove(vm))
        leaving.push_back(vm);
    }
    return leaving;
  }

  double ComputeMostProfit(const Candidate& candidate) {
    const VmList vms = ListLeaving(candidate);
    return WorthOf(load_.ComputeRelief(vms)) + load_.ComputeMostRuleGain(candidate.vm) -
           load_.Price(vms);
  }

  void ListCandidates() {
    std::vector<bool> is_loaded;
    for (const NodeLoad& node : load_.nodes())
      is_loaded.push_back(WorthOf(node.ComputeLeastScore()) > load_.least_price());
    for (uint32_t vm = 0; vm < draft_.vms().size(); ++vm) {
      if (!draft_.CanMove(vm) ||
          (!is_loaded[draft_.source(vm)] && load_.ComputeMostRuleGain(vm) == 0))
        continue;
      const auto add = [&](double profit, Means means) {
        if (profit > 0) queue_.push({.profit = profit, .vm = vm, .means = means});
      };
      const double most = ComputeMostProfit({.vm = vm});
      add(most, Means::kAlone);
      add(most - load_.least_price(), Means::kByChain);
      if (draft_.ties().closure(vm).size() > 1)
        add(ComputeMostProfit({.vm = vm, .means = Means::kWithTies}), Means::kWithTies);
    }
  }

  // Otherwise the same hopeless VMs could use up the work of every round.
  void Shuffle() {
    memory::SplitMix random(options_.load.now);
    for (auto rest = std::exchange(queue_, {}); !rest.empty(); rest.pop())
      queue_.push({static_cast<double>(random.Next()), rest.top().vm, rest.top().means});
  }

  void TryNext(Order order) {
    const Candidate candidate = queue_.top();
    queue_.pop();
    if (!draft_.CanMove(candidate.vm)) return;
    const size_t start = draft_.moves().size();
    const uint64_t cuts = draft_.cuts();
    draft_.SetUrgent(load_.nodes()[draft_.source(candidate.vm)].IsRunningOutOfMemory());
    Search(candidate);
    if (draft_.cuts() > cuts || draft_.MustStop())
      unfinished_[draft_.source(candidate.vm)] =
          candidate.means == Means::kByChain ? kChainsCutShort : kCutShort;
    const Step step = Evaluate(start, candidate.vm);
    if (step.profit <= 0) return;
    if (order == Order::kBestFirst && !queue_.empty() && step.profit < queue_.top().profit) {
      queue_.push({step.profit, candidate.vm, candidate.means});
    } else {
      Take(step, candidate);
    }
  }

  // Appends the candidate's moves to the draft, if there are any.
  void Search(const Candidate& candidate) {
    const uint32_t vm = candidate.vm;
    const double most = ComputeMostProfit(candidate);
    if (most <= 0) return;
    // The cost of a single VM includes its rules.
    const auto limit = static_cast<float>(most - load_.ComputeMostRuleGain(vm));
    if (candidate.means == Means::kWithTies) {
      chains_.targets().MoveWithTies(vm, std::min(moves_left(), kMaxTiedLoadMoves),
                                     static_cast<float>(most));
    } else if (candidate.means == Means::kByChain) {
      if (moves_left() > 1) SearchChain(vm, limit);
    } else if (const size_t row = chains_.targets().FindTarget(vm, limit); row != kNoRow) {
      draft_.Append({.vm = vm, .to = draft_.PickHolding(vm, row)});
    }
  }

  // Chains that fail are expensive, and must leave work for the single moves.
  void SearchChain(uint32_t vm, float limit) {
    const uint64_t start = draft_.work();
    const uint64_t work_limit = draft_.work_limit();
    if (chain_work_ >= options_.max_work / 2) return draft_.NoteCut();
    draft_.SetWorkLimit(std::min(work_limit, start + options_.max_work / 16));
    load_.Lift(vm);
    if (!chains_.MoveByChain(vm, moves_left(), limit) && draft_.MustStop()) draft_.NoteCut();
    load_.Lift(vm, -1);
    draft_.SetWorkLimit(work_limit);
    chain_work_ += draft_.work() - start;
  }

  // Takes the moves from `start` on out of the draft, and sums what they gain in their order.
  Step Evaluate(size_t start, uint32_t vm) {
    const auto moves = absl::MakeSpan(draft_.moves()).subspan(start);
    Step step = {.moves = {moves.begin(), moves.end()}};
    draft_.Truncate(start);
    double rule_lead = 0;  // only restored rules make a cost negative
    bool has_history = true;
    for (const Draft::Entry& move : step.moves) {
      const size_t row = Fleet::RowOf(move.to.node);
      const NodeLoad::Score relief = load_.ComputeRelief({move.vm});
      const float cost = deferred_.contains(move.vm)
                             ? kAnyCost
                             : load_.ComputeCost(load_.Describe({move.vm}), row);
      step.profit += WorthOf(relief) - cost - load_.Price({move.vm}) -
                     draft_.ComputeWaivedPenalty(move.vm, row);
      step.gains.push_back(relief.total() - cost);
      rule_lead -= cost + WorthOf(relief);
      has_history &= load_.HasHistory(move.vm);
      if (draft_.source(move.vm) == draft_.source(vm))
        step.gain.is_for_memory |= relief.shortage_mib > 0 || relief.memory > relief.cpu;
      draft_.Append(move);
    }
    draft_.Truncate(start);
    step.gain.restores_rule = rule_lead > 0;
    return has_history || step.gain.restores_rule ? step : Step{};
  }

  // Migrations run at once and can fail, and only bookings hold one back. So overcommitted memory
  // that a move frees can be used only by the next plan.
  bool MustWait(const Draft::Entry& move) const {
    const size_t row = Fleet::RowOf(move.to.node);
    const NodeLoad& target = load_.nodes()[row];
    return target.overcommits_memory() &&
           departed_mib_[row] > std::max(target.spare_memory_mib(), 0.0F);
  }

  // Appends the moves up to the first that must wait, and returns their number.
  size_t AppendSafeMoves(absl::Span<const Draft::Entry> moves) {
    const size_t start = draft_.moves().size();
    for (size_t i = 0; i < moves.size(); ++i) {
      departed_mib_[draft_.source(moves[i].vm)] += load_.Describe({moves[i].vm}).memory_mib();
      draft_.Append(moves[i]);
      if (!MustWait(moves[i])) continue;
      while (moves[i].with_previous) --i;
      draft_.Truncate(start + i);
      return i;
    }
    return moves.size();
  }

  void Take(const Step& step, const Candidate& candidate) {
    LoadGain gain = step.gain;
    const auto peak = [&](size_t row) {
      const NodeLoad& node = load_.nodes()[row];
      return gain.is_for_memory ? node.memory() : node.ComputePeakCpu();
    };
    const size_t ejections = candidate.means == Means::kByChain ? step.moves.size() - 1 : 0;
    const Draft::Entry& main = step.moves[ejections];
    for (size_t i = ejections; i < step.gains.size(); ++i) gain.gain += step.gains[i];
    gain.source_before = peak(draft_.source(main.vm));
    const size_t taken = AppendSafeMoves(step.moves);
    gain.source_after = peak(draft_.source(main.vm));
    gain.target_after = peak(Fleet::RowOf(main.to.node));
    for (size_t i = 0; i < taken; ++i)
      plan_.load_gains.push_back(i < ejections ? LoadGain{.gain = step.gains[i], .makes_room = true}
                                               : gain);
    // A waiting VM counts as gone and keeps its target, so that room is made for it only once.
    for (const Draft::Entry& move : absl::MakeSpan(step.moves).subspan(taken)) {
      deferred_.insert(move.vm);
      load_.Leave(move.vm);
      draft_.Close(draft_.source(move.vm));
      draft_.Close(Fleet::RowOf(move.to.node));
      unfinished_[draft_.source(move.vm)] = "other VMs must make room first";
    }
    chains_.ForgetEstimates();
  }

  Draft& draft_;
  LoadTerm& load_;
  const RebalanceOptions& options_;
  RebalancePlan& plan_;
  ChainSearch chains_;
  std::priority_queue<Candidate> queue_;
  uint64_t chain_work_ = 0;
  std::set<uint32_t> deferred_;          // the VMs that wait for the next plan
  std::vector<float> departed_mib_;      // by row
  std::vector<const char*> unfinished_;  // for ExplainStuckNodes
};

}  // namespace

void RelieveOverload(Draft& draft, const RebalanceOptions& options, RebalancePlan& plan) {
  LoadSearch(draft, options, plan).Run();
}

}  // namespace blixard::scheduler
