// Groups nodes into domains by a value, such as that of one label.
#ifndef BLIXARD_SCHEDULER_STATE_NODE_PARTITION_H_
#define BLIXARD_SCHEDULER_STATE_NODE_PARTITION_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

// Copyable. Not thread-safe.
class NodePartition {
 public:
  static constexpr uint32_t kNoDomain = UINT32_MAX;

  // A non-zero word of a bitmap of rows.
  struct Word {
    uint32_t index = 0;
    uint64_t bits = 0;
  };

  // Moves `row` to the domain of `value`, or out of all domains without one.
  void Assign(size_t row, std::optional<absl::string_view> value);

  uint32_t DomainOf(size_t row) const {
    return row < domain_of_row_.size() ? domain_of_row_[row] : kNoDomain;
  }
  uint32_t Find(absl::string_view value) const;

  // The rows of a domain, in ascending order. Empty for an unused number below domain_end().
  absl::Span<const Word> words(uint32_t domain) const { return domains_[domain].words; }
  size_t FirstRow(uint32_t domain) const {
    const Word& word = domains_[domain].words.front();
    return size_t{word.index} * 64 + static_cast<size_t>(std::countr_zero(word.bits));
  }
  size_t domain_end() const { return domains_.size(); }
  size_t domain_count() const { return numbers_.size(); }
  size_t row_count() const { return row_count_; }  // in any domain

  size_t ComputeBytes() const;

 private:
  struct Domain {
    PooledName value;
    absl::InlinedVector<Word, 1> words;
  };

  uint32_t FindOrAdd(absl::string_view value);
  void Toggle(uint32_t domain, size_t row);

  std::vector<Domain> domains_;
  SlotSet numbers_;
  memory::FlatMap<absl::string_view, uint32_t> by_value_;  // keys point to Domain::value
  std::vector<uint32_t> domain_of_row_;
  size_t row_count_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_NODE_PARTITION_H_
