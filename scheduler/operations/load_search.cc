#include "scheduler/operations/load_search.h"

#include <algorithm>
#include <map>
#include <queue>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/trial.h"
#include "scheduler/operations/work_costs.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {
namespace {

// Of the least loaded nodes that could take a VM, this many are compared.
constexpr size_t kLoadTargetsCompared = 32;
// More VMs than this would take longer to move than their load stays the same.
constexpr size_t kMaxTiedLoadMoves = 16;
// A move has a fixed share of the minimum gain as its price, and the rest for this much memory.
constexpr float kFixedPrice = 0.75F;
constexpr float kReferenceMemoryMib = 16 * 1024;

// Lazy greedy: repeats the step whose gain exceeds its price by most. A step gains at most what its
// source loses, so the queue starts with that, and targets are searched only for its head.
class LoadSearch {
 public:
  LoadSearch(Draft& draft, const RebalanceOptions& options)
      : draft_(draft),
        options_(options),
        nodes_(SumNodeLoads(draft.fleet(), draft.vms(), options.load)),
        ranks_(nodes_.size()),
        highest_scores_(nodes_.size()) {
    for (const uint32_t row : draft.schedulable_rows()) by_load_.push_back(Rate(row));
    std::ranges::sort(by_load_);
  }

  double Measure() const {
    double sum = 0;
    for (const NodeLoad& node : nodes_) sum += node.ComputeLeastScore().total();
    return sum;
  }

  void Run(std::vector<LoadGain>& gains) {
    for (size_t row = 0; row < nodes_.size(); ++row) ListCandidates(row);
    while (!queue_.empty() && draft_.moves().size() < options_.max_moves && !draft_.MustStop()) {
      const uint32_t candidate = queue_.top().second;
      queue_.pop();
      const Step step = FindStep(units_[candidate]);
      if (step.moves.empty()) continue;
      // If every node is busy, the bounds say little, and there is no time to evaluate them all.
      if (!queue_.empty() && step.profit < queue_.top().first &&
          draft_.work() < draft_.work_limit() / 2) {
        queue_.emplace(step.profit, candidate);
      } else {
        Take(units_[candidate], step, gains);
      }
    }
  }

 private:
  using Unit = absl::InlinedVector<uint32_t, 2>;  // VMs of one node that move in one step
  using Rank = std::pair<float, uint32_t>;        // a mean load and a row
  struct Step {
    std::vector<Draft::Entry> moves{};
    float profit = 0;  // the gain less the price
  };

  Rank Rate(size_t row) {
    highest_scores_[row] = nodes_[row].ComputeHighestScore().total();
    return ranks_[row] = {nodes_[row].ComputeMeanCpu(), row};
  }

  bool MayMove(uint32_t index) const {
    const ResidentVm& vm = draft_.vms()[index];
    return draft_.CanMove(index) && !vm.is_resting &&
           (vm.is_stopped || (vm.load != nullptr && vm.load->IsSufficient(options_.load.now)));
  }

  Load LoadOf(const Unit& unit) {
    Load sum;
    for (const uint32_t vm : unit) sum.Add(Load::Of(draft_.vms()[vm], options_.load.now));
    draft_.Charge(kReplayWork * unit.size());
    return sum;
  }

  float PriceOf(const Unit& unit) const {
    float price = 0;
    for (const uint32_t vm : unit) {
      const Demand& demand = draft_.vms()[vm].claim.demand;
      const auto memory =
          static_cast<float>(std::max(demand.resources.memory_mib, demand.huge_memory_mib));
      price += static_cast<float>(options_.load.min_gain) *
               (kFixedPrice + (1 - kFixedPrice) * memory / kReferenceMemoryMib);
    }
    return price;
  }

  float ComputeMostProfit(const Unit& unit, const Load& load) const {
    const NodeLoad& source = nodes_[draft_.source(unit[0])];
    return source.ComputeLeastScore().total() - source.ComputeLeastScoreWithout(load).total() -
           PriceOf(unit);
  }

  // Each VM alone, and together with those of the node that affinity ties to it.
  void ListCandidates(size_t row) {
    if (nodes_[row].ComputeLeastScore().total() <=
        kFixedPrice * static_cast<float>(options_.load.min_gain))
      return;
    std::map<uint32_t, Unit> tied;  // by the first VM of their closure
    for (const Draft::Resident& resident : draft_.nodes()[row].residents) {
      AddCandidate({resident.vm});
      if (const auto closure = draft_.ties().closure(resident.vm); closure.size() > 1)
        tied[closure[0]].push_back(resident.vm);
    }
    for (const auto& [first, unit] : tied) {
      if (unit.size() > 1 && unit.size() <= kMaxTiedLoadMoves) AddCandidate(unit);
    }
  }

  void AddCandidate(const Unit& unit) {
    if (!std::ranges::all_of(unit, [&](uint32_t vm) { return MayMove(vm); })) return;
    const float bound = ComputeMostProfit(unit, LoadOf(unit));
    if (bound <= 0) return;
    queue_.emplace(bound, units_.size());
    units_.push_back(unit);
  }

  // The nodes that the VM's selectors and the like allow. It saves checking the others one by one.
  NodeSet FindEligible(uint32_t vm) {
    const Claim claim = WithoutQuota(draft_.vms()[vm].claim);
    const Query query(draft_.engine(), claim);
    NodeSet set = draft_.engine().index.schedulable();
    for (const auto& [constraint, reason] : query.constraints().hard()) {
      if (set.count > 0 && reason != Misfit::kGroup &&
          constraint->stage() == Constraint::Stage::kPrefilter)
        set = constraint->Keep(set, 0);
    }
    eligible_.assign(set.words.begin(), set.words.end());
    draft_.Charge(kCheckWork);
    return {.words = eligible_, .count = set.count};
  }

  // Returns no moves unless some are profitable.
  Step FindStep(const Unit& unit) {
    Step best;
    if (draft_.moves().size() + unit.size() > options_.max_moves ||
        !std::ranges::all_of(unit, [&](uint32_t vm) { return draft_.CanMove(vm); }))
      return best;
    const Load load = LoadOf(unit);
    const float most = ComputeMostProfit(unit, load);
    if (most <= 0) return best;
    Amounts size;
    for (const uint32_t vm : unit) size = size + draft_.resident(vm).size;
    const NodeSet eligible = FindEligible(unit[0]);
    size_t compared = 0;
    for (const auto& [mean, row] : by_load_) {
      draft_.Charge(1);
      if (!eligible.Contains(row) || row == draft_.source(unit[0]) ||
          !draft_.nodes()[row].usable.Covers(size))
        continue;
      draft_.Charge(kLoadScoreWork);
      const float profit =
          nodes_[row].IsOverloadedBy(load)
              ? 0
              : most - (nodes_[row].ComputeHighestScoreWith(load).total() - highest_scores_[row]);
      if (profit > best.profit) {
        std::vector<Draft::Entry> moves = CheckMoves(unit, row);
        if (moves.empty()) continue;
        best = {.moves = std::move(moves), .profit = profit};
      }
      if (best.profit >= most || ++compared == kLoadTargetsCompared) break;
    }
    return best;
  }

  // Returns no moves unless the rules allow all of them.
  std::vector<Draft::Entry> CheckMoves(const Unit& unit, size_t row) {
    if (unit.size() == 1) {
      if (!draft_.Accepts(unit[0], row)) return {};
      return {{.vm = unit[0], .to = draft_.PickHolding(unit[0], row)}};
    }
    const absl::Span<const ResidentVm> vms = draft_.vms();
    std::vector<RuleExcess> before;
    for (const uint32_t vm : unit) before.push_back(draft_.Excess(vm));
    Transaction trial(draft_.engine().journal);
    for (const uint32_t vm : unit) trial.Release(vms[vm].claim, vms[vm].holding);
    std::vector<Draft::Entry> moves;
    for (const uint32_t vm : unit) {
      if (!draft_.AcceptsReleased(vm, vms[vm].claim, row)) return {};
      moves.push_back(
          {.vm = vm, .to = draft_.PickHolding(vm, row), .with_previous = !moves.empty()});
      trial.Allocate(vms[vm].claim, moves.back().to);
    }
    for (size_t i = 0; i < unit.size(); ++i) {
      if (!draft_.AcceptsExcess(unit[i], before[i])) return {};
    }
    return moves;
  }

  void Take(const Unit& unit, const Step& step, std::vector<LoadGain>& gains) {
    const Load load = LoadOf(unit);
    const size_t from = draft_.source(unit[0]);
    const size_t to = Fleet::RowOf(step.moves[0].to.node);
    const NodeLoad::Score before = nodes_[from].ComputeLeastScore();
    const NodeLoad::Score after = nodes_[from].ComputeLeastScoreWithout(load);
    LoadGain gain = {.gain = step.profit + PriceOf(unit),
                     .is_for_memory = before.memory - after.memory > before.cpu - after.cpu};
    const auto peak = [&](size_t row) {
      return gain.is_for_memory ? nodes_[row].memory() : nodes_[row].ComputePeakCpu();
    };
    gain.source_before = peak(from);
    for (const Draft::Entry& move : step.moves) draft_.Append(move);
    Change(from, load, -1);
    Change(to, load, 1);
    gain.source_after = peak(from);
    gain.target_after = peak(to);
    gains.insert(gains.end(), unit.size(), gain);
  }

  void Change(size_t row, const Load& load, float sign) {
    nodes_[row].load().Add(load, sign);
    if (draft_.nodes()[row].closures > 0) return;
    by_load_.erase(std::ranges::lower_bound(by_load_, ranks_[row]));
    const Rank rank = Rate(row);
    by_load_.insert(std::ranges::lower_bound(by_load_, rank), rank);
  }

  Draft& draft_;
  const RebalanceOptions& options_;
  std::vector<NodeLoad> nodes_;
  std::vector<Rank> ranks_;            // by row, of the nodes that take VMs
  std::vector<float> highest_scores_;  // likewise
  std::vector<Rank> by_load_;
  std::vector<Unit> units_;
  std::priority_queue<std::pair<float, uint32_t>> queue_;  // of profits and positions in units_
  std::vector<uint64_t> eligible_;
};

}  // namespace

void RelieveOverload(Draft& draft, const RebalanceOptions& options, RebalancePlan& plan) {
  // Load changes, so a former node may be the best one again. Resting prevents thrashing instead.
  draft.AllowReturns();
  LoadSearch search(draft, options);
  plan.before = search.Measure();
  search.Run(plan.load_gains);
  plan.after = search.Measure();
  plan.is_truncated = draft.MustStop();
}

}  // namespace blixard::scheduler
