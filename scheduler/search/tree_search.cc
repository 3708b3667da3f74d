#include "scheduler/search/tree_search.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "scheduler/index/node_tree.h"
#include "scheduler/score/terms.h"

namespace blixard::scheduler {
namespace {

// A subtree in the queue. The default is the worst entry and stands for none.
struct Entry {
  uint64_t order = UINT64_MAX;  // the bound as an ordered integer, then the first row
  uint32_t vertex = NodeTree::kNone;
  float bound = kInfeasible;

  // Reversed, because std::push_heap puts the greatest element on top.
  bool operator<(const Entry& other) const { return order > other.order; }
};

// A binary heap in an array that is large enough.
class Queue {
 public:
  explicit Queue(absl::Span<Entry> storage) : heap_(storage.data()) {}

  float best_bound() const { return size_ > 0 ? heap_[0].bound : kInfeasible; }

  void Push(const Entry& entry) {
    if (entry.vertex == NodeTree::kNone) return;
    heap_[size_++] = entry;
    std::push_heap(heap_, heap_ + size_);
  }

  // Adds `entry` to the queue and takes the best one out.
  Entry Exchange(const Entry& entry) {
    if (size_ == 0 || entry.order < heap_[0].order) return entry;
    if (entry.vertex != NodeTree::kNone) heap_[size_++] = entry;
    const Entry best = heap_[0];
    const Entry moved = heap_[--size_];
    size_t hole = 0;
    for (size_t child = 1; child < size_; child = 2 * hole + 1) {
      child += child + 1 < size_ && heap_[child + 1].order < heap_[child].order;
      if (moved.order <= heap_[child].order) break;
      heap_[std::exchange(hole, child)] = heap_[child];
    }
    heap_[hole] = moved;
    return best;
  }

 private:
  Entry* const heap_;
  size_t size_ = 0;
};

// Expands subtrees in the order of a lower bound on their base score, so candidates appear from the
// best to the worst. Identical nodes yield one candidate, the lowest eligible row.
class TreeSearch {
 public:
  TreeSearch(const Query& query, const NodeSet& set, const TreeSearchOptions& options)
      : query_(query),
        tree_(query.engine().index.tree()),
        set_(set),
        thresholds_(options.thresholds != nullptr ? *options.thresholds : query.thresholds()),
        max_misses_(options.max_misses),
        cutoff_(options.cutoff),
        merges_identical_(!VariesAmongIdenticalNodes(query.input())),
        shortlist_size_(ShortlistSize(query.input())) {
    // Zones and racks tend to be contiguous, so the range of the set rules out many subtrees.
    constexpr size_t kStride = 16;
    const auto is_empty = [&](size_t word) {
      uint64_t any = 0;
      for (size_t i = 0; i < kStride; ++i) any |= set.words.data()[word + i];
      return any == 0;
    };
    size_t begin = 0;
    size_t end = set.words.size();
    while (begin + kStride <= end && is_empty(begin)) begin += kStride;
    while (begin + kStride <= end && is_empty(end - kStride)) end -= kStride;
    while (set.words[end - 1] == 0) --end;
    first_row_ = set.FindFirst(begin * kBlockRows);
    end_row_ = end * kBlockRows;
  }

  std::optional<Candidate> Run() {
    const bool is_exact = shortlist_size_ == 1;
    const size_t enough_visits = kVisitsPerCandidate * shortlist_size_;
    const float least_fragmentation = query_.LeastFragmentation();
    for (Entry next = Bound(tree_.root()); next.vertex != NodeTree::kNone;) {
      const uint32_t vertex = next.vertex;
      const Candidate at_best = {next.bound - tolerance_ + least_fragmentation,
                                 static_cast<uint32_t>(next.order)};
      if (!at_best.IsBetterThan(best_)) break;
      const bool has_enough = ranked_ >= (visits_ < enough_visits ? shortlist_size_ : 1);
      if (has_enough && !is_exact) break;
      ++visits_;
      if (IsExhausted()) break;
      if (NodeTree::IsLeaf(vertex) || (merges_identical_ && tree_.IsUniform(vertex))) {
        RankIdentical(vertex, next.bound);
        next = queue_.Exchange({});
      } else {
        next = Expand(vertex);
      }
    }
    query_.engine().work += 2 * visits_;
    if (IsExhausted() && (is_exact || ranked_ == 0)) return std::nullopt;
    return best_;
  }

 private:
  static constexpr size_t kVisitsPerCandidate = 6;
  static constexpr float kFitTolerance = 0.05F;  // as a fraction of a node

  bool IsExhausted() const {
    return visits_ >= max_visits_ ||
           (misses_ >= max_misses_ && (ranked_ == 0 || shortlist_size_ == 1));
  }

  [[gnu::always_inline]] Entry Bound(uint32_t vertex) {
    const NodeBounds& bounds = tree_.bounds(vertex);
    if (!bounds.MayMeet(thresholds_)) return {};
    if (bounds.last_row < first_row_ || bounds.first_row >= end_row_ ||
        (bounds.first_row == bounds.last_row && !set_.Contains(bounds.first_row))) {
      ++misses_;
      return {};
    }
    const float bound = BaseScore::Sum(input_, bounds);
    if (bound > cutoff_) return {};
    const auto bits = std::bit_cast<uint32_t>(bound);
    const uint64_t ordered = bound < 0 ? ~bits : bits | 0x8000'0000;
    return {.order = ordered << 32 | bounds.first_row, .vertex = vertex, .bound = bound};
  }

  Entry Expand(uint32_t branch) {
    for (const uint32_t child : tree_.children(branch)) tree_.Prefetch(child);
    Entry better = Bound(tree_.children(branch)[0]);
    Entry worse = Bound(tree_.children(branch)[1]);
    if (worse.order < better.order) std::swap(better, worse);
    queue_.Push(worse);
    return better.bound < queue_.best_bound() + tolerance_ ? better : queue_.Exchange(better);
  }

  // Intersects a uniform subtree with the set in row order, skipping ahead in both, until no later
  // row can be better. A node with a custom penalty does not use up the shortlist.
  void RankIdentical(uint32_t vertex, float base) {
    const NodeBounds& bounds = tree_.bounds(vertex);
    for (size_t row = bounds.first_row; !IsExhausted(); visits_ += 2) {
      size_t from =
          set_.FindFirst(std::max(row, first_row_), std::min<size_t>(bounds.last_row, end_row_));
      if (from == row && PassesPerNodeChecks(query_, row)) {
        const float custom = query_.Custom(row);
        best_.KeepBetter(
            {base + custom + query_.Fragmentation(row, bounds) + query_.Slack(row), row});
        ranked_ += custom == 0;
        if (custom == 0) return;
      }
      ++misses_;
      from += from == row;
      if (from > bounds.last_row) return;
      row = tree_.FindRow(vertex, from);
    }
  }

  const Query& query_;
  const ScoreInput input_ = query_.input();
  const NodeTree& tree_;
  const NodeSet& set_;
  const Thresholds& thresholds_;
  const size_t max_misses_;
  const float cutoff_;
  size_t first_row_ = 0;
  size_t end_row_ = 0;
  const bool merges_identical_;
  const size_t shortlist_size_;
  // With a shortlist, the search keeps descending unless another subtree is better by this much.
  // Proving that no node is a slightly tighter fit would take most of the time.
  const float tolerance_ = shortlist_size_ > 1 ? FitWeight(input_) * kFitTolerance : 0;
  // About the cost of a scan. An exact search gets more, because it must also rule out all other
  // nodes.
  const size_t max_visits_ = kVisitsPerCandidate * shortlist_size_ +
                             (shortlist_size_ > 1 ? 128 : 512) +
                             query_.engine().ledger.fleet().rows() / 256;
  // Each visit adds at most one entry.
  Queue queue_{AllocateArray<Entry>(query_.engine().scratch, max_visits_ + 2)};
  size_t visits_ = 0;
  size_t misses_ = 0;
  size_t ranked_ = 0;
  Candidate best_;
};

}  // namespace

std::optional<Candidate> SearchTree(const Query& query, const NodeSet& set,
                                    const TreeSearchOptions& options) {
  return set.count == 0 ? Candidate{} : TreeSearch(query, set, options).Run();
}

}  // namespace blixard::scheduler
