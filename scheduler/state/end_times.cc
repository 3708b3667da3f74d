#include "scheduler/state/end_times.h"

#include <utility>

namespace blixard::scheduler {

void EndTimes::Add(size_t row, uint32_t until) {
  if (first_free_ == kEnd) {
    first_free_ = static_cast<uint32_t>(links_.size());
    links_.emplace_back();
  }
  const uint32_t link = std::exchange(first_free_, links_[first_free_].next);
  links_[link] = {.until = until, .next = std::exchange(Find(row, until), link)};
  ++rows_[row].count;
}

void EndTimes::Remove(size_t row, uint32_t until) {
  uint32_t& reference = Find(row, until);
  const uint32_t link = reference;
  if (link == kEnd || links_[link].until != until) return;
  reference = links_[link].next;
  links_[link].next = std::exchange(first_free_, link);
  --rows_[row].count;
}

void EndTimes::Clear(size_t row) {
  while (count(row) > 0) Remove(row, latest(row));
}

uint32_t& EndTimes::Find(size_t row, uint32_t until) {
  uint32_t* reference = &rows_[row].first;
  while (*reference != kEnd && links_[*reference].until > until)
    reference = &links_[*reference].next;
  return *reference;
}

}  // namespace blixard::scheduler
