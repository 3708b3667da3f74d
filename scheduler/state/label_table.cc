#include "scheduler/state/label_table.h"

#include <glog/logging.h>

#include <cstdint>

#include "scheduler/model/names.h"

namespace blixard::scheduler {

uint32_t LabelTable::Hold(const Label& label) {
  const uint32_t hash = HashName(label.key) * 31 + HashName(label.value);
  uint32_t number = by_content_.Find(
      hash, [&](uint32_t other) { return key(other) == label.key && value(other) == label.value; });
  if (number == PositionIndex::kNotFound) {
    number = numbers_.TakeLowest();
    if (number >= entries_.size()) entries_.resize(number + 1);
    const PooledName name(label.key);
    KeyUse& use = labels_by_key_.try_emplace(name.view(), KeyUse{.key = name}).first->second;
    ++use.labels;
    entries_[number] = {.key = use.key, .value = PooledName(label.value), .hash = hash};
    by_content_.Insert({.hash = hash, .position = number});
  }
  ++entries_[number].references;
  return number;
}

void LabelTable::Release(uint32_t number) {
  CHECK_GT(entries_[number].references, 0U) << "label " << number;
  if (--entries_[number].references > 0) return;
  by_content_.Erase({.hash = entries_[number].hash, .position = number});
  numbers_.Release(number);
  const auto use = labels_by_key_.find(key(number));
  if (--use->second.labels == 0) labels_by_key_.erase(use);
  entries_[number] = {};
}

}  // namespace blixard::scheduler
