// The nodes whose freed capacity is on offer to whatever waits for some.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_RELEASED_CAPACITY_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_RELEASED_CAPACITY_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/operations/amounts.h"
#include "scheduler/operations/trial.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler::lifecycle {

// A set of the fleet's rows. It does not allocate in steady state.
class RowSet {
 public:
  void Add(size_t row) {
    if (row / 64 < bitmap_.size() && (bitmap_[row / 64] >> row % 64 & 1) != 0) return;
    Exclude(bitmap_, row);
    rows_.push_back(row);
  }
  void Clear() {
    for (const size_t row : rows_) bitmap_[row / 64] = 0;
    rows_.clear();
  }
  const std::vector<size_t>& rows() const { return rows_; }
  const std::vector<uint64_t>& bitmap() const { return bitmap_; }  // as Claim::excluded_rows

 private:
  std::vector<uint64_t> bitmap_;
  std::vector<size_t> rows_;
};

class ReleasedCapacity : public RowSet {
 public:
  // O(rows in the set).
  void Measure(const Fleet& fleet) {
    most_free_ = {};
    for (const size_t row : rows()) {
      if (fleet.room(row).is_node() && !fleet.room(row).cordoned)
        most_free_ = Max(most_free_, AvailableAmounts(fleet, row));
    }
  }
  // False proves that a VM of that size fit none of the nodes at the last Measure.
  bool MayFit(const Amounts& size) const { return most_free_.Covers(size); }

 private:
  Amounts most_free_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_RELEASED_CAPACITY_H_
