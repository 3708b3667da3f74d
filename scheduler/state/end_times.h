// The expected ends of the VMs of each node.
#ifndef BLIXARD_SCHEDULER_STATE_END_TIMES_H_
#define BLIXARD_SCHEDULER_STATE_END_TIMES_H_

#include <cstddef>
#include <cstdint>
#include <vector>

namespace blixard::scheduler {

// A multiset per row. All rows share one array of sorted linked lists, so that it allocates only
// when the whole fleet reaches a new high. A change is O(size of the row). Copyable.
class EndTimes {
 public:
  void Resize(size_t rows) { rows_.resize(rows); }
  void Add(size_t row, uint32_t until);
  void Remove(size_t row, uint32_t until);  // ignores a time that the row does not have
  void Clear(size_t row);

  uint32_t count(size_t row) const { return rows_[row].count; }
  uint32_t latest(size_t row) const { return count(row) > 0 ? links_[rows_[row].first].until : 0; }

 private:
  static constexpr uint32_t kEnd = UINT32_MAX;
  struct Link {
    uint32_t until = 0;
    uint32_t next = kEnd;
  };
  struct Row {
    uint32_t first = kEnd;
    uint32_t count = 0;
  };

  // The reference to the row's first link that is not later than `until`.
  uint32_t& Find(size_t row, uint32_t until);

  std::vector<Row> rows_;
  std::vector<Link> links_;
  uint32_t first_free_ = kEnd;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_END_TIMES_H_
