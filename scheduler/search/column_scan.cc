#include "scheduler/search/column_scan.h"

#include <algorithm>
#include <cstddef>

#include "absl/types/span.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/score/score_scan.h"
#include "scheduler/search/tree_search.h"

namespace blixard::scheduler {
namespace {

// Keeps the nodes with the best base plus custom score, in a heap with the worst on top.
class Shortlist {
 public:
  explicit Shortlist(const Query& query)
      : query_(query),
        heap_(AllocateArray<Candidate>(query.engine().scratch, ShortlistSize(query.input()))) {}

  // A node must score below this to get in.
  float cutoff() const { return size_ < heap_.size() ? kInfeasible : heap_[0].score; }

  // Rows must be offered in ascending order.
  void Offer(size_t row, float base) {
    ++query_.engine().work;
    if (base >= cutoff() || !PassesPerNodeChecks(query_, row)) return;
    const float score = base + query_.Custom(row);
    if (!(score < cutoff())) return;
    const auto is_better = [](const Candidate& a, const Candidate& b) { return a.IsBetterThan(b); };
    if (size_ == heap_.size()) std::pop_heap(heap_.begin(), heap_.begin() + size_--, is_better);
    heap_[size_++] = {score, row};
    std::push_heap(heap_.begin(), heap_.begin() + size_, is_better);
  }

  Candidate FindBest() const {
    Candidate best;
    const Fleet& fleet = query_.engine().ledger.fleet();
    for (const Candidate& each : heap_.first(size_)) __builtin_prefetch(&fleet.room(each.row));
    for (const auto& [score, row] : heap_.first(size_)) {
      best.KeepBetter({score + query_.Fragmentation(row) + query_.Slack(row), row});
    }
    return best;
  }

 private:
  const Query& query_;
  const absl::Span<Candidate> heap_;
  size_t size_ = 0;
};

// Every member must meet the thresholds, at least roughly.
Candidate ScoreMembers(const Query& query, const NodeSet& set) {
  Engine& engine = query.engine();
  const FeatureColumns& columns = engine.index.columns();
  const absl::Span<Candidate> scored = AllocateArray<Candidate>(engine.scratch, set.count);
  size_t size = 0;
  set.ForEach([&](size_t row) { scored[size++].row = row; });
  // Scoring first lets the cache misses overlap.
  for (auto& [base, row] : scored) {
    bool fits = true;
    for (size_t i = 0; i < kDimensions.size(); ++i) {
      const int32_t wanted = query.thresholds().amounts[i];
      if (wanted != Thresholds::kAny) fits &= columns.maxima[i][row] >= wanted;
    }
    const float score = BaseScore::Sum(query.input(), ColumnRow{columns, row});
    base = fits ? score : kInfeasible;
  }
  Shortlist shortlist(query);
  for (const auto& [base, row] : scored) shortlist.Offer(row, base);
  return shortlist.FindBest();
}

// The members with at least a certain code of free vCPU.
struct Roomier {
  NodeSet set;
  uint8_t code = 0;
};

// Bisects for the highest code that leaves out at most `limit` members.
Roomier SplitOffTightest(Engine& engine, Roomier roomier, size_t limit) {
  const NodeTree& tree = engine.index.tree();
  const size_t least_kept = roomier.set.count - limit;
  for (int too_high = EncodeFree(0, tree.bounds(tree.root()).most(Most::kVcpu)) + 1;
       roomier.code + 1 < too_high;) {
    const auto code = static_cast<uint8_t>((roomier.code + too_high) / 2);
    const NodeSet kept =
        KeepAtLeast(roomier.set, engine.index.columns().free_codes[0], code, engine.scratch);
    engine.work += kept.words.size() / 32;
    if (kept.count >= least_kept) {
      roomier = {kept, code};
    } else {
      too_high = code;
    }
  }
  return roomier;
}

}  // namespace

Candidate ScanColumns(const Query& query, const NodeSet& set) {
  Engine& engine = query.engine();
  const FeatureColumns& columns = engine.index.columns();
  const NodeSet fitting = KeepMeeting(set, columns, query.thresholds(), engine.scratch);
  engine.work += set.words.size() / 8 + std::min(set.count, set.words.size());
  // Scoring a whole block does not pay for one member.
  if (fitting.count <= fitting.words.size()) return ScoreMembers(query, fitting);
  Shortlist shortlist(query);
  ScanBaseScores(fitting, columns, query.input(), [&](size_t row, float base) {
    shortlist.Offer(row, base);
    return shortlist.cutoff();
  });
  return shortlist.FindBest();
}

Candidate ScanTightFits(const Query& query, const NodeSet& set, const Thresholds& thresholds) {
  constexpr size_t kTightFits = 128;
  Engine& engine = query.engine();
  const NodeSet fitting =
      KeepRoughlyMeeting(set, engine.index.columns(), thresholds, engine.scratch);
  engine.work += set.words.size() / 8;
  if (fitting.count <= 3 * kTightFits) return ScoreMembers(query, fitting);
  const uint8_t lowest = EncodeFree(0, thresholds.amounts[0]);
  const Roomier roomier = SplitOffTightest(engine, {fitting, lowest}, kTightFits);
  Candidate best = ScoreMembers(query, Subtract(fitting, roomier.set.words, engine.scratch));
  Thresholds stricter = thresholds;
  stricter.amounts[0] =
      std::max(stricter.amounts[0], static_cast<int32_t>(DecodeAmount(roomier.code) * 125 / 128));
  const std::optional<Candidate> found = SearchTree(query, roomier.set, {.thresholds = &stricter});
  best.KeepBetter(found ? *found : ScanColumns(query, roomier.set));
  return best;
}

}  // namespace blixard::scheduler
