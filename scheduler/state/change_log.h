// Which rows of a table changed, in order, for those who keep something up to date with it. Every
// change counts; the latest kKept are known.
#ifndef BLIXARD_SCHEDULER_STATE_CHANGE_LOG_H_
#define BLIXARD_SCHEDULER_STATE_CHANGE_LOG_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace blixard::scheduler {

class ChangeLog {
 public:
  static constexpr size_t kKept = size_t{1} << 14;

  void Add(size_t row) { rows_[end_++ % kKept] = static_cast<uint32_t>(row); }
  uint64_t end() const { return end_; }  // changes so far
  uint32_t at(uint64_t change) const { return rows_[change % kKept]; }

  // Whether the changes after `seen` are lost, or are at least `limit` in number.
  bool IsOverrun(uint64_t seen, size_t limit) const {
    return end_ - seen >= std::min(kKept, limit);
  }

  // Visits every row that changed after `seen`, and advances `seen`. If the log is overrun, visits
  // all `rows` rows instead.
  template <class Visit>
  void Replay(uint64_t& seen, size_t rows, const Visit& visit) const {
    if (IsOverrun(seen, rows)) {
      for (size_t row = 0; row < rows; ++row) visit(row);
      seen = end_;
    }
    for (; seen < end_; ++seen) visit(at(seen));
  }

 private:
  uint64_t end_ = 0;
  std::vector<uint32_t> rows_ = std::vector<uint32_t>(kKept);
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_CHANGE_LOG_H_
