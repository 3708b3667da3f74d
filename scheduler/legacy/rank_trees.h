// Sixteen rankings of the same rows, searched by a scan. Kept for programs written against release
// 0.1.0.
#ifndef BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_
#define BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <limits>
#include <vector>

namespace blixard::scheduler {

// A row with the score kNever does not count. The lowest row wins a tie. Not thread-safe.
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

  static bool IsAmong(const Scores& scores, float score) {
    return std::find(scores.of.begin(), scores.of.end(), score) != scores.of.end();
  }

  // Sets every score to kNever.
  void Resize(size_t rows) { rows_.assign(rows, Scores::Filled(kNever)); }
  size_t rows() const { return rows_.size(); }

  template <class Score>
  void Build(size_t tree, const Score& score) {
    for (size_t row = 0; row < rows(); ++row) rows_[row].of[tree] = score(row);
  }
  template <class ScoresOf>
  void BuildAll(size_t count, const ScoresOf& scores_of) {
    for (size_t row = 0; row < count; ++row) rows_[row] = scores_of(row);
  }
  void Update(size_t row, const Scores& now) { rows_[row] = now; }
  void Enter(size_t row, const Scores& now) { Update(row, now); }
  void Prefetch(size_t /*row*/) const {}

  Best FindBest(size_t tree) const {
    return Search(tree, [](size_t) { return 0.0F; });
  }

  // The row with the lowest score + extra(row). `extra` must not be negative.
  template <class Extra>
  Best Search(size_t tree, const Extra& extra) const {
    Best best;
    for (size_t row = 0; row < rows(); ++row) {
      float score = rows_[row].of[tree];
      if (score < best.score) score += extra(row);
      if (score < best.score) best = {.row = row, .score = score};
    }
    return best;
  }

 private:
  std::vector<Scores> rows_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_RANK_TREES_H_
