// What nodes look like: amounts, parts, and about how many VMs they have. Many are alike, and what
// a request thinks of the room on one it thinks of all of them. Nodes with the same look stand
// together, the lowest row first; cordoned ones stand nowhere.
#ifndef BLIXARD_SCHEDULER_LEGACY_NODE_LOOKS_H_
#define BLIXARD_SCHEDULER_LEGACY_NODE_LOOKS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "scheduler/legacy/rank_trees.h"
#include "scheduler/state/change_log.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/position_index.h"

namespace blixard::scheduler {

// Not thread-safe. In steady state nothing is allocated.
class NodeLooks {
 public:
  static constexpr uint32_t kNone = ~uint32_t{0};
  // For so many there is room from the start.
  static constexpr size_t kFewLooks = 128;

  NodeLooks();

  // Learns what changed since it was called last. What stands below is as of then.
  void Follow(const Fleet& fleet);
  // The same where that is little.
  void FollowLatest(const Fleet& fleet) {
    if (fleet.log().end() - changes_seen_ <= kChangesAtOnce) Follow(fleet);
  }

  uint32_t at(size_t row) const { return numbers_[row]; }  // kNone: nothing may be placed there
  size_t end() const { return looks_.size(); }             // above every number
  // Differs whenever numbers mean other looks than before.
  uint64_t version() const { return version_; }
  // Looks that got their first node.
  const ChangeLog& log() const { return log_; }

  void Prefetch(size_t row) const {
    if (row < numbers_.size()) __builtin_prefetch(&numbers_[row]);
  }

  bool has_nodes(size_t look) const { return looks_[look].nodes > 0; }
  // The lowest row that looks so, of which there must be one.
  size_t FirstRow(size_t number);
  // Of the rows that look so, the one with the lowest extra(row), which is never below 0; of equals
  // the lowest.
  template <class Extra>
  RankTrees::Best FindRow(size_t look, const Extra& extra) {
    RankTrees::Best found = {.row = FirstRow(look)};
    found.score = extra(found.row);
    const auto& rows = looks_[look].rows;
    const auto comes_later = [&](uint32_t left, uint32_t right) {
      return rows[left] > rows[right];
    };
    // Down the heap, from row to row.
    for (frontier_.assign(1, 0); !frontier_.empty() && found.score > 0;) {
      std::pop_heap(frontier_.begin(), frontier_.end(), comes_later);
      const size_t at = frontier_.back();
      frontier_.pop_back();
      const float score = numbers_[rows[at]] == look ? extra(rows[at]) : RankTrees::kNever;
      if (score < found.score) found = {.row = rows[at], .score = score};
      for (size_t below = 2 * at + 1; below < std::min(rows.size(), 2 * at + 3); ++below) {
        frontier_.push_back(static_cast<uint32_t>(below));
        std::push_heap(frontier_.begin(), frontier_.end(), comes_later);
      }
    }
    return found;
  }

  // Takes the lowest rows that look so, up to `most`: they stand nowhere until they are moved or
  // change. Calls `fetch(row)` for each, ahead of time.
  template <class Fetch>
  void TakeRows(uint32_t look, size_t most, const Fetch& fetch, std::vector<uint32_t>& taken) {
    for (taken.clear(); taken.size() < most && has_nodes(look);) {
      taken.push_back(static_cast<uint32_t>(FirstRow(look)));
      fetch(taken.back());
      Move(taken.back(), kNone);
    }
  }
  // The row looks so, or will after changes that are skipped.
  void Move(size_t row, uint32_t look) {
    const uint32_t before = std::exchange(numbers_[row], look);
    if (look == before) return;
    if (before != kNone) Leave(before, row);
    if (look != kNone) Enter(look, row);
  }
  // Of the next changes it is known what becomes of the nodes: they were moved.
  void SkipChanges(size_t count) { changes_seen_ += count; }

 private:
  // Nodes and looks are all over the memory: of so many changes what is needed is fetched at once.
  static constexpr size_t kChangesAtOnce = 4;

  // Of all that is seen: there are no two looks with the same.
  using Hash = std::array<uint64_t, 2>;

  struct alignas(64) Look {
    Hash hash{};
    uint32_t nodes = 0;
    // The first so many rows are a heap, the lowest first; who came since somebody asked for a row
    // stands behind them. Who left may still stand here, and who came back stands here twice.
    uint32_t heaped = 0;
    absl::InlinedVector<uint32_t, 8> rows{};
  };

  using Amounts = std::array<int32_t, 7>;

  static Hash HashOf(const Fleet& fleet, size_t row);
  static Hash HashOf(const Amounts& amounts, const NodeParts& parts);
  void LookAtAll(const Fleet& fleet);
  uint32_t NumberOf(const Hash& hash);
  void Enter(uint32_t number, size_t row);
  void Leave(uint32_t number, size_t row);
  void DropGone(Look& look, uint32_t number);
  static void PopFirst(Look& look);

  PositionIndex by_hash_;
  std::vector<Look> looks_;
  std::vector<uint32_t> numbers_;  // by row
  uint64_t changes_seen_ = 0;
  uint64_t version_ = 1;
  ChangeLog log_;
  std::vector<uint32_t> frontier_;  // keeps its room
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_NODE_LOOKS_H_
