// The features of a node that the index stores, and their extremes over a set of nodes.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Features whose maximum is kept. All but the last two are free amounts.
enum class Most : uint8_t {
  kVcpu,
  kMemory,
  kDisk,
  kExtended,  // of any one extended resource
  kCellVcpu,  // of any one NUMA cell
  kCellMemory,
  kSecondCellVcpu,  // the second highest
  kSecondCellMemory,
  kGpuShare,  // of any one GPU
  kWholeGpus,
  kCrowd,      // NodeRoom::crowd
  kBusyUntil,  // ToSignedTime(Fleet::busy_until)
};

// Features whose minimum is kept. A negated feature yields the maximum.
enum class Least : uint8_t {
  kFree = 0,            // three values, in the order of kDimensions
  kNegatedPerUnit = 3,  // three values
  kPerUnit = 6,         // three values: 1 / allocatable, or 0 without any
  kCost = 9,            // the label
  kFreeGpuFraction,     // -1 without GPUs
  kNegatedPerGpu,       // -1 / number of GPUs
};

inline constexpr size_t kFeatures = 12;  // of each kind

// Order-preserving.
constexpr int32_t ToSignedTime(uint32_t seconds) {
  return static_cast<int32_t>(seconds ^ 0x8000'0000);
}

// Bit sets of GPU models and extended resources are folded to the width of a column.
constexpr uint32_t FoldBits(uint64_t bits) { return static_cast<uint32_t>(bits | bits >> 32); }

// Necessary conditions for a VM to fit, which the index tests for many nodes at once.
struct Thresholds {
  static constexpr int32_t kAny = INT32_MIN;

  Thresholds() { amounts.fill(kAny); }
  Thresholds& AtLeast(Most feature, uint32_t amount) {
    amounts[static_cast<size_t>(feature)] = static_cast<int32_t>(amount);
    return *this;
  }

  std::array<int32_t, kFeatures> amounts;
  uint32_t any_gpu_model = 0;  // 0: no condition
  uint32_t all_extended = 0;
};

// A bounding box in feature space. That of a single node holds its exact values.
struct NodeBounds {
  static NodeBounds Of(const Fleet& fleet, size_t row, float cost);

  static NodeBounds Union(const NodeBounds& a, const NodeBounds& b) {
    NodeBounds both;
    for (size_t i = 0; i < kFeatures; ++i) both.maxima[i] = std::max(a.maxima[i], b.maxima[i]);
    for (size_t i = 0; i < kFeatures; ++i) both.minima[i] = std::min(a.minima[i], b.minima[i]);
    both.model_bits = a.model_bits | b.model_bits;
    both.extended_bits = a.extended_bits | b.extended_bits;
    both.first_row = std::min(a.first_row, b.first_row);
    both.last_row = std::max(a.last_row, b.last_row);
    return both;
  }

  // False only if no node within the bounds meets the thresholds.
  bool MayMeet(const Thresholds& thresholds) const {
    int32_t lacks = 0;
    for (size_t i = 0; i < kFeatures; ++i) lacks |= -int32_t{maxima[i] < thresholds.amounts[i]};
    return lacks == 0 && (thresholds.all_extended & ~extended_bits) == 0 &&
           (thresholds.any_gpu_model == 0 || (thresholds.any_gpu_model & model_bits) != 0);
  }

  // Whether every node within the bounds has NUMA cells.
  bool has_cells() const { return most(Most::kCellVcpu) != INT32_MAX; }

  // What scores read. ColumnRow has the same interface.
  int32_t most(Most feature, size_t dimension = 0) const {
    return maxima[static_cast<size_t>(feature) + dimension];
  }
  float least(Least feature, size_t dimension = 0) const {
    return minima[static_cast<size_t>(feature) + dimension];
  }
  uint32_t gpu_models() const { return model_bits; }

  std::array<int32_t, kFeatures> maxima{};
  std::array<float, kFeatures> minima{};
  uint32_t model_bits = 0;
  uint32_t extended_bits = 0;  // resources with a free amount
  uint32_t first_row = 0;
  uint32_t last_row = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_
