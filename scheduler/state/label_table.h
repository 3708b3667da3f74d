// The distinct labels of the nodes. Each has a 4-byte number, and its key and value are interned.
#ifndef BLIXARD_SCHEDULER_STATE_LABEL_TABLE_H_
#define BLIXARD_SCHEDULER_STATE_LABEL_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/labels.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

// Copyable. Not thread-safe.
class LabelTable {
 public:
  // Each call is undone by one of Release. The number is reused after the last.
  uint32_t Hold(const Label& label);
  void Release(uint32_t number);

  absl::string_view key(uint32_t number) const { return entries_[number].key.view(); }
  absl::string_view value(uint32_t number) const { return entries_[number].value.view(); }
  bool HasKey(absl::string_view key) const { return labels_by_key_.contains(key); }

 private:
  struct Entry {
    PooledName key{};
    PooledName value{};
    uint32_t references = 0;
    uint32_t hash = 0;
  };
  struct KeyUse {
    PooledName key;
    size_t labels = 0;
  };

  std::vector<Entry> entries_;
  SlotSet numbers_;
  PositionIndex by_content_;
  memory::FlatMap<absl::string_view, KeyUse> labels_by_key_;  // keys point to KeyUse::key
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_LABEL_TABLE_H_
