#include "scheduler/search/column_scan.h"

#include <algorithm>
#include <cstddef>

#include "absl/types/span.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/score/score_scan.h"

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

}  // namespace

Candidate ScanColumns(const Query& query, const NodeSet& set) {
  Engine& engine = query.engine();
  const FeatureColumns& columns = engine.index.columns();
  Shortlist shortlist(query);
  const NodeSet fitting = KeepMeeting(set, columns, query.thresholds(), engine.scratch);
  engine.work += set.words.size() / 8 + std::min(set.count, set.words.size());
  // Scoring a whole block does not pay for one member.
  if (fitting.count <= fitting.words.size()) {
    // Scoring first lets the cache misses overlap.
    const absl::Span<Candidate> scored = AllocateArray<Candidate>(engine.scratch, fitting.count);
    size_t size = 0;
    fitting.ForEach([&](size_t row) { scored[size++].row = row; });
    for (Candidate& each : scored)
      each.score = BaseScore::Sum(query.input(), ColumnRow{columns, each.row});
    for (const auto& [base, row] : scored) shortlist.Offer(row, base);
  } else {
    ScanBaseScores(fitting, columns, query.input(), [&](size_t row, float base) {
      shortlist.Offer(row, base);
      return shortlist.cutoff();
    });
  }
  return shortlist.FindBest();
}

}  // namespace blixard::scheduler
