// The features of all nodes as columns, for vector scans.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_COLUMNS_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_COLUMNS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/index/node_bounds.h"

namespace blixard::scheduler {

// The rows of one bitmap word.
inline constexpr size_t kBlockRows = 64;

constexpr uint8_t EncodeFree(size_t dimension, int32_t amount) {
  return EncodeAmount(dimension == 0 ? ScaleVcpu(amount) : amount);
}

struct FeatureColumns {
  // The features before this one are derived from other columns.
  static constexpr size_t kFirstStored = static_cast<size_t>(Least::kPerUnit);
  static constexpr size_t kBytesPerRow =
      4 * (kMaxima + kMinima - kFirstStored + 2) + kLanes + 3 + 1;

  void Grow(size_t rows);  // a multiple of kBlockRows; new rows hold zeros
  // Writes only what differs from `before`, because each column is another cache line.
  void Update(size_t row, const NodeBounds& before, const NodeBounds& after);

  std::array<std::vector<int32_t>, kMaxima> maxima;
  std::array<std::vector<float>, kMinima> minima;
  std::array<std::vector<uint8_t>, kLanes> lanes;
  // The free vCPU, memory and disk once more, by EncodeFree, for a first pass that reads less.
  std::array<std::vector<uint8_t>, 3> free_codes;
  std::vector<uint32_t> model_bits;
  std::vector<uint32_t> extended_bits;
  // The highest free vCPU, memory and disk of each block.
  std::array<std::vector<int32_t>, 3> block_maxima;
  // How many rows have less than nothing of each. Usually none, which saves reading the column.
  std::array<size_t, 3> negative_rows{};
};

// One row, with the interface of NodeBounds.
struct ColumnRow {
  int32_t most(Most feature, size_t dimension = 0) const {
    return columns.maxima[static_cast<size_t>(feature) + dimension][row];
  }
  float least(Least feature, size_t dimension = 0) const {
    if (feature == Least::kFree) return static_cast<float>(columns.maxima[dimension][row]);
    if (feature == Least::kNegatedPerUnit) {
      return -columns.minima[static_cast<size_t>(Least::kPerUnit) + dimension][row];
    }
    return columns.minima[static_cast<size_t>(feature) + dimension][row];
  }
  uint32_t gpu_models() const { return columns.model_bits[row]; }

  const FeatureColumns& columns;
  size_t row;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_COLUMNS_H_
