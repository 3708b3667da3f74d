// The best row among very many, for up to sixteen who rank them differently, kept up to date while
// rows change one by one: sixteen trees in which every branch has the lowest score of the eight
// below it. They stand side by side, a cache line for each row and branch, so that a change costs
// hardly more than it would for one of them.
//
// A score of kNever is that of a row that does not count. Of equal scores the lowest row wins. Not
// thread-safe.
#ifndef BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_
#define BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <utility>
#include <vector>

namespace blixard::scheduler {

class RankTrees {
 public:
  static constexpr size_t kTrees = 16;
  static constexpr float kNever = std::numeric_limits<float>::infinity();
  static constexpr size_t kNoRow = std::numeric_limits<size_t>::max();

  struct Best {
    size_t row = kNoRow;
    float score = kNever;
  };

  // A score for each tree.
  struct alignas(64) Scores {
    std::array<float, kTrees> of{};

    static Scores Filled(float score) {
      Scores scores;
      scores.of.fill(score);
      return scores;
    }
  };

  // Whether some tree has it.
  static bool IsAmong(const Scores& scores, float score) {
    const Sixteen all = Load(scores);
    return IsAny((all.a == score) | (all.b == score) | (all.c == score) | (all.d == score));
  }

  // From then on no row counts in any tree.
  void Resize(size_t rows) {
    rows_ = rows;
    size_t levels = 1;
    for (size_t size = rows; size > kFan; size = Blocks(size)) ++levels;
    levels_.resize(levels);  // each keeps its room
    for (std::vector<Scores>& level : levels_) {
      level.assign(Blocks(rows) * kFan, Scores::Filled(kNever));
      rows = Blocks(rows);
    }
  }
  size_t rows() const { return rows_; }

  // Ranks all rows anew for one tree.
  template <class Score>
  void Build(size_t tree, const Score& score) {
    for (size_t row = 0; row < rows(); ++row) levels_[0][row].of[tree] = score(row);
    BuildBranches();
  }

  // Ranks the first `count` rows for all trees; no other counts.
  template <class ScoresOf>
  void BuildAll(size_t count, const ScoresOf& scores_of) {
    for (size_t row = 0; row < count; ++row) levels_[0][row] = scores_of(row);
    BuildBranches();
  }

  void Update(size_t row, const Scores& now) {
    Sixteen lowest = Load(now);
    Store(lowest, levels_[0][row]);
    for (size_t level = 1; level < levels_.size(); ++level) {
      // The others first: they do not have to wait for what changed below.
      lowest = Lower(LowestBeside(level - 1, row, kOthers), lowest);
      row /= kFan;
      if (AreSame(lowest, Load(levels_[level][row]))) return;
      Store(lowest, levels_[level][row]);
    }
  }

  // For a row that counted in no tree: the others are not looked at.
  void Enter(size_t row, const Scores& now) {
    Sixteen lowest = Load(now);
    Store(lowest, levels_[0][row]);
    for (size_t level = 1; level < levels_.size(); ++level) {
      row /= kFan;
      const Sixteen before = Load(levels_[level][row]);
      lowest = Lower(before, lowest);
      if (AreSame(lowest, before)) return;
      Store(lowest, levels_[level][row]);
    }
  }

  // Rows are all over the memory: those that Update will be told of next are fetched meanwhile.
  void Prefetch(size_t row) const {
    if (row >= rows_) return;
    for (size_t i = 0; i < kFan; ++i) __builtin_prefetch(&levels_[0][row / kFan * kFan + i]);
  }

  Best FindBest(size_t tree) const {
    if (rows() == 0) return {};
    const float wanted = LowestAmongEight(levels_.back().data(), tree, kAll);
    if (wanted == kNever) return {};
    size_t at = 0;
    for (size_t level = levels_.size(); level-- > 0;) {
      at = at * kFan + FindAmongEight(&levels_[level][at * kFan], tree, wanted, kAll);
    }
    return {.row = at, .score = wanted};
  }

  // The row with the lowest score + extra(row), where `extra` is never below 0: it looks at the
  // best rows first and stops when no other can be better.
  template <class Extra>
  Best Search(size_t tree, const Extra& extra) {
    Best found;
    if (rows() == 0) return found;
    heap_.clear();
    Push(FirstBelow(tree, {.level = levels_.size()}), found);
    while (!heap_.empty() && MayBeat(heap_.front(), found)) {
      const Branch branch = heap_.front();
      std::pop_heap(heap_.begin(), heap_.end(), ComesLater);
      heap_.pop_back();
      Push(NextBeside(tree, branch), found);
      if (branch.level > 0) {
        Push(FirstBelow(tree, branch), found);
        continue;
      }
      const float sum = branch.bound + extra(branch.at);
      if (sum < found.score || (sum == found.score && branch.at < found.row && sum < kNever)) {
        found = {.row = branch.at, .score = sum};
      }
    }
    return found;
  }

 private:
  static constexpr size_t kFan = 8;

  struct Branch {
    float bound = kNever;
    size_t level = 0;
    size_t at = 0;

    size_t first_row() const { return at << (level * std::countr_zero(kFan)); }
  };

  static size_t Blocks(size_t rows) { return (rows + kFan - 1) / kFan; }
  // The scores of one row in registers: compilers make slower code of loops over sixteen.
  using Four [[gnu::vector_size(16)]] = float;
  struct Sixteen {
    Four a, b, c, d;
  };
  static Sixteen Load(const Scores& scores) {
    Sixteen loaded;
    std::memcpy(&loaded, scores.of.data(), sizeof(loaded));
    return loaded;
  }
  static void Store(const Sixteen& from, Scores& scores) {
    std::memcpy(scores.of.data(), &from, sizeof(from));
  }
  static Four Lower(const Four& left, const Four& right) { return right < left ? right : left; }
  static Sixteen Lower(const Sixteen& left, const Sixteen& right) {
    return {.a = Lower(left.a, right.a),
            .b = Lower(left.b, right.b),
            .c = Lower(left.c, right.c),
            .d = Lower(left.d, right.d)};
  }
  static bool AreSame(const Sixteen& left, const Sixteen& right) {
    return !IsAny((left.a != right.a) | (left.b != right.b) | (left.c != right.c) |
                  (left.d != right.d));
  }
  template <class Comparison>
  static bool IsAny(const Comparison& four) {
    std::array<uint64_t, 2> halves;
    std::memcpy(halves.data(), &four, sizeof(four));
    return (halves[0] | halves[1]) != 0;
  }
  static bool ComesLater(const Branch& left, const Branch& right) {
    return left.bound != right.bound ? left.bound > right.bound
                                     : left.first_row() > right.first_row();
  }
  // Of equals the lowest row wins, so that not all of them have to be looked at.
  static bool MayBeat(const Branch& branch, const Best& found) {
    return branch.bound < kNever &&
           (branch.bound < found.score ||
            (branch.bound == found.score && branch.first_row() < found.row));
  }

  void BuildBranches() {
    for (size_t level = 1; level < levels_.size(); ++level) {
      for (size_t at = 0; at < levels_[level - 1].size() / kFan; ++at) {
        Store(
            Lower(LowestBeside(level - 1, at * kFan, kOthers), Load(levels_[level - 1][at * kFan])),
            levels_[level][at]);
      }
    }
  }

  // Loops over the eight are written out: they are short, and most of what there is to do.
  static constexpr std::make_index_sequence<kFan> kAll{};
  static constexpr std::make_index_sequence<kFan - 2> kOthers{};

  template <size_t... kI>
  static float LowestAmongEight(const Scores* eight, size_t tree, std::index_sequence<kI...>) {
    float lowest = kNever;
    ((lowest = eight[kI].of[tree] < lowest ? eight[kI].of[tree] : lowest), ...);
    return lowest;
  }
  // The first with that score, which one of them has. Without a branch for each: which it is cannot
  // be foreseen.
  template <size_t... kI>
  static size_t FindAmongEight(const Scores* eight, size_t tree, float score,
                               std::index_sequence<kI...>) {
    const uint32_t bits = std::bit_cast<uint32_t>(score);
    const uint32_t same =
        (... | (static_cast<uint32_t>(std::bit_cast<uint32_t>(eight[kI].of[tree]) == bits) << kI));
    return static_cast<size_t>(std::countr_zero(same));
  }

  // Of the seven beside that row.
  template <size_t... kI>
  Sixteen LowestBeside(size_t level, size_t row, std::index_sequence<kI...>) const {
    const Scores* eight = &levels_[level][row / kFan * kFan];
    Sixteen lowest = Load(eight[(row + 1) % kFan]);
    ((lowest = Lower(lowest, Load(eight[(row + 2 + kI) % kFan]))), ...);
    return lowest;
  }

  void Push(const Branch& branch, const Best& found) {
    if (!MayBeat(branch, found)) return;
    heap_.push_back(branch);
    std::push_heap(heap_.begin(), heap_.end(), ComesLater);
  }

  // The best of its eight.
  Branch FirstBelow(size_t tree, const Branch& branch) const {
    return NextBeside(tree, {.bound = -kNever, .level = branch.level - 1, .at = branch.at * kFan});
  }

  // The next of the eight that it is one of, from the best to the worst; of equals the first.
  Branch NextBeside(size_t tree, const Branch& branch) const {
    const std::vector<Scores>& level = levels_[branch.level];
    const size_t first = branch.at / kFan * kFan;
    const size_t end = std::min(level.size(), first + kFan);
    Branch next = {.level = branch.level};
    for (size_t at = first; at < end; ++at) {
      const float bound = level[at].of[tree];
      const bool is_behind = bound > branch.bound || (bound == branch.bound && at > branch.at);
      if (is_behind && bound < next.bound) next = {.bound = bound, .level = branch.level, .at = at};
    }
    return next;
  }

  size_t rows_ = 0;
  // The first is of rows, each further one of eight below, the last has up to eight. All are filled
  // up to a multiple of eight.
  std::vector<std::vector<Scores>> levels_;
  std::vector<Branch> heap_;  // of Search; keeps its room
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_
