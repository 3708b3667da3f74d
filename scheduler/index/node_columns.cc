#include "scheduler/index/node_columns.h"

#include <algorithm>

namespace blixard::scheduler {

void FeatureColumns::Grow(size_t rows) {
  const auto grow = [rows](auto& column) {
    column.reserve(rows);
    column.resize(rows);
  };
  for (auto& column : maxima) grow(column);
  for (size_t i = kFirstStored; i < kMinima; ++i) grow(minima[i]);
  for (auto& column : lanes) grow(column);
  for (auto& column : free_codes) grow(column);
  grow(model_bits);
  grow(extended_bits);
  for (auto& column : block_maxima) column.resize(rows / kBlockRows);
}

void FeatureColumns::Update(size_t row, const NodeBounds& before, const NodeBounds& after) {
  for (size_t i = 0; i < kMaxima; ++i) {
    if (before.maxima[i] != after.maxima[i]) maxima[i][row] = after.maxima[i];
  }
  for (size_t i = kFirstStored; i < kMinima; ++i) {
    if (before.minima[i] != after.minima[i]) minima[i][row] = after.minima[i];
  }
  const bool has_other_lanes = before.lanes != after.lanes;
  for (size_t i = 0; has_other_lanes && i < kLanes; ++i) {
    if (before.lanes[i] != after.lanes[i]) lanes[i][row] = after.lanes[i];
  }
  if (before.model_bits != after.model_bits) model_bits[row] = after.model_bits;
  if (before.extended_bits != after.extended_bits) extended_bits[row] = after.extended_bits;

  const size_t block = row / kBlockRows;
  for (size_t i = 0; i < block_maxima.size(); ++i) {
    if (before.maxima[i] != after.maxima[i]) free_codes[i][row] = EncodeFree(i, after.maxima[i]);
    int32_t highest = std::max(block_maxima[i][block], after.maxima[i]);
    if (highest == before.maxima[i] && highest > after.maxima[i]) {
      const int32_t* values = &maxima[i][block * kBlockRows];
      highest = INT32_MIN;
      for (size_t at = 0; at < kBlockRows; ++at) highest = std::max(highest, values[at]);
    }
    block_maxima[i][block] = highest;
    negative_rows[i] = negative_rows[i] + (after.maxima[i] < 0) - (before.maxima[i] < 0);
  }
}

}  // namespace blixard::scheduler
