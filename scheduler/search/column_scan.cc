#include "scheduler/search/column_scan.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <ranges>

#include "absl/types/span.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/score/score_scan.h"
#include "scheduler/search/tree_search.h"

namespace blixard::scheduler {
namespace {

// The exact test for a row that KeepRoughlyMeeting has kept.
bool HasAmounts(const Query& query, size_t row) {
  const FeatureColumns& columns = query.engine().index.columns();
  bool fits = true;
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const int32_t wanted = query.thresholds().amounts[i];
    if (wanted != Thresholds::kAny) fits &= columns.maxima[i][row] >= wanted;
  }
  return fits;
}

// Keeps the nodes with the best base plus custom score, in a heap with the worst on top.
class Shortlist {
 public:
  explicit Shortlist(const Query& query)
      : query_(query),
        heap_(AllocateArray<Candidate>(query.engine().scratch, ShortlistSize(query.input()))) {}

  // A node must score below this to get in.
  float cutoff() const { return cutoff_; }

  // Rows must be offered in ascending order.
  [[gnu::always_inline]] void Offer(size_t row, float base) {
    ++query_.engine().work;
    if (base >= cutoff_ || (has_checks_ && !PassesPerNodeChecks(query_, row))) return;
    if (const float score = base + query_.Custom(row); score < cutoff_) Insert({score, row});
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
  void Insert(const Candidate& candidate) {
    const auto is_better = [](const Candidate& a, const Candidate& b) { return a.IsBetterThan(b); };
    if (size_ == heap_.size()) std::pop_heap(heap_.begin(), heap_.begin() + size_--, is_better);
    heap_[size_++] = candidate;
    std::push_heap(heap_.begin(), heap_.begin() + size_, is_better);
    if (size_ == heap_.size()) cutoff_ = heap_[0].score;
  }

  const Query& query_;
  const bool has_checks_ = !query_.per_node_constraints().empty();
  const absl::Span<Candidate> heap_;
  size_t size_ = 0;
  float cutoff_ = kInfeasible;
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
    const float score = BaseScore::Sum(query.input(), ColumnRow{columns, row});
    base = HasAmounts(query, row) ? score : kInfeasible;
  }
  Shortlist shortlist(query);
  for (const auto& [base, row] : scored) shortlist.Offer(row, base);
  return shortlist.FindBest();
}

// The same for many members.
Candidate ScoreBlocks(const Query& query, const NodeSet& set) {
  Engine& engine = query.engine();
  // Scoring a whole block does not pay for one member.
  if (set.count <= set.words.size()) return ScoreMembers(query, set);
  engine.work += set.words.size();
  Shortlist shortlist(query);
  const auto offer = [&](const ScoredBlock& block) {
    for (uint64_t hits = block.hits; hits != 0; hits &= hits - 1) {
      const auto i = static_cast<size_t>(std::countr_zero(hits));
      if (block.scores[i] < shortlist.cutoff())
        shortlist.Offer(block.first_row + i, block.scores[i]);
    }
    return shortlist.cutoff();
  };
  ScanBaseScores(set, engine.index.columns(), query.input(), query.thresholds(), offer);
  return shortlist.FindBest();
}

NodeSet KeepCodesFrom(Engine& engine, const NodeSet& set, size_t dimension, uint8_t code) {
  engine.work += set.words.size() / 32;
  return KeepAtLeast(set, engine.index.columns().free_codes[dimension], code, engine.scratch);
}

// Estimates from a sample the highest code of free vCPU that at most `limit` members are below.
uint8_t FindQuantile(const FeatureColumns& columns, const NodeSet& set, size_t limit) {
  constexpr size_t kSampleSize = 1024;
  const size_t stride = set.count / kSampleSize | 1;
  std::array<uint32_t, UINT8_MAX + 1> members{};
  for (size_t word = 0; word < set.words.size(); word += stride) {
    for (uint64_t bits = set.words[word]; bits != 0; bits &= bits - 1)
      ++members[columns.free_codes[0][word * kBlockRows + std::countr_zero(bits)]];
  }
  uint8_t code = 0;
  for (size_t below = members[0]; below * stride <= limit && code < UINT8_MAX - 1;)
    below += members[++code];
  return code;
}

// The members below `code`, and as many of those with it as it takes to reach `count`.
NodeSet TakeTightest(Engine& engine, const NodeSet& set, const NodeSet& from_code, uint8_t code,
                     size_t count) {
  const NodeSet below = Subtract(set, from_code.words, engine.scratch);
  if (below.count >= count) return below;
  const absl::Span<uint64_t> words = PadBitmap(below.words, below.words.size(), engine.scratch);
  const NodeSet above = KeepCodesFrom(engine, from_code, 0, code + 1);
  size_t taken = below.count;
  for (size_t word = 0; word < words.size() && taken < count; ++word) {
    const uint64_t bits = from_code.words[word] & ~above.words[word];
    if (bits == 0) continue;
    words[word] |= bits;
    taken += std::popcount(bits);
  }
  return {words, taken};
}

int32_t LeastFreeWithCode(size_t dimension, uint8_t code) {
  return static_cast<int32_t>(
      std::min<int64_t>(DecodeAmount(code) * (dimension == 0 ? 125 : 128) / 128, INT32_MAX));
}

// Drops the members that have so much free vCPU or memory that their base score exceeds `cutoff`.
NodeSet DropLooseFits(const Query& query, NodeSet set, float cutoff) {
  Engine& engine = query.engine();
  for (size_t dimension = 0; dimension < 2; ++dimension) {
    NodeBounds bounds = engine.index.tree().bounds(engine.index.tree().root());
    const auto codes = std::views::iota(0, int{EncodeFree(dimension, INT32_MAX)});
    const auto too_loose = std::ranges::partition_point(codes, [&](int code) {
      bounds.minima[static_cast<size_t>(Least::kFree) + dimension] =
          static_cast<float>(LeastFreeWithCode(dimension, code));
      return query.Base(bounds) <= cutoff;
    });
    if (too_loose != codes.end())
      set = Subtract(set, KeepCodesFrom(engine, set, dimension, *too_loose).words, engine.scratch);
  }
  return set;
}

// Whether no node's base score is better by more than packing can account for.
bool IsPackedWell(const Query& query, size_t row) {
  const NodeTree& tree = query.engine().index.tree();
  const float crowding = query.input().weights.few_vms * NodeRoom::kMostCrowded;
  return query.Base(tree.node(row)) + query.Custom(row) <=
         query.Base(tree.bounds(tree.root())) + FitWeight(query.input()) + crowding;
}

}  // namespace

Candidate ScanColumns(const Query& query, const NodeSet& set) {
  Engine& engine = query.engine();
  engine.work += set.words.size() / 8;
  // The first pass reads a byte of every row, so it is slower for a few.
  const auto keep = set.count * 16 < set.words.size() ? KeepMeeting : KeepRoughlyMeeting;
  return ScoreBlocks(query, keep(set, engine.index.columns(), query.thresholds(), engine.scratch));
}

Candidate ScanTightFits(const Query& query, const NodeSet& set, const Thresholds& thresholds) {
  constexpr size_t kTightFits = 96;
  constexpr size_t kFewMembers = 384;
  constexpr size_t kMaxMisses = 96;
  Engine& engine = query.engine();
  const FeatureColumns& columns = engine.index.columns();
  const NodeSet fitting = KeepRoughlyMeeting(set, columns, thresholds, engine.scratch);
  engine.work += set.words.size() / 8;
  if (fitting.count <= kFewMembers) return ScoreMembers(query, fitting);

  const uint8_t code = FindQuantile(columns, fitting, kTightFits);
  NodeSet roomier = KeepCodesFrom(engine, fitting, 0, code);
  Candidate best = ScoreBlocks(query, TakeTightest(engine, fitting, roomier, code, kTightFits));
  Thresholds stricter = thresholds;
  stricter.amounts[0] = std::max(stricter.amounts[0], LeastFreeWithCode(0, code));
  TreeSearchOptions options = {.thresholds = &stricter, .max_misses = kMaxMisses};
  if (best.row != kNoRow && ShortlistSize(query.input()) == 1) {
    options.cutoff = best.score;
    roomier = DropLooseFits(query, roomier, best.score);
  } else if (best.row != kNoRow && IsPackedWell(query, best.row)) {
    return best;  // a search with a shortlist is not exact
  }
  const auto found =
      roomier.count > kFewMembers ? SearchTree(query, roomier, options) : std::nullopt;
  best.KeepBetter(found ? *found : ScoreBlocks(query, roomier));
  return best;
}

}  // namespace blixard::scheduler
