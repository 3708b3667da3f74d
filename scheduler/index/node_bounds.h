// The features of a node that the index stores, and their extremes over a set of nodes.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/index/lanes.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Features whose maximum is kept. All but the last two are free amounts.
enum class Most : uint8_t {
  kVcpu,
  kMemory,
  kDisk,
  kExtended,  // of any one extended resource
  kGpuShare,  // of any one GPU
  kWholeGpus,
  kCrowd,      // NodeRoom::crowd
  kBusyUntil,  // ToSignedTime(Fleet::expected_end)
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

inline constexpr size_t kMaxima = 8;
inline constexpr size_t kMinima = 12;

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
  Thresholds& AtLeast(Lane lane, int64_t amount) {
    uint8_t& code = lanes[static_cast<size_t>(lane)];
    code = std::max(code, EncodeAmount(amount));
    has_lanes = true;
    return *this;
  }

  std::array<int32_t, kMaxima> amounts;
  Lanes lanes{};
  bool has_lanes = false;
  uint32_t any_gpu_model = 0;  // 0: no condition
  uint32_t all_extended = 0;
};

// A bounding box in feature space. That of a single node holds its exact values.
struct NodeBounds {
  static NodeBounds Of(const Fleet& fleet, size_t row, float cost);

  static NodeBounds Union(const NodeBounds& a, const NodeBounds& b) {
    NodeBounds both;
    for (size_t i = 0; i < kMaxima; ++i) both.maxima[i] = std::max(a.maxima[i], b.maxima[i]);
    for (size_t i = 0; i < kLanes; ++i) both.lanes[i] = std::max(a.lanes[i], b.lanes[i]);
    for (size_t i = 0; i < kMinima; ++i) both.minima[i] = std::min(a.minima[i], b.minima[i]);
    both.model_bits = a.model_bits | b.model_bits;
    both.extended_bits = a.extended_bits | b.extended_bits;
    both.first_row = std::min(a.first_row, b.first_row);
    both.last_row = std::max(a.last_row, b.last_row);
    return both;
  }

  // False only if no node within the bounds meets the thresholds.
  bool MayMeet(const Thresholds& thresholds) const {
    int32_t lacks = 0;
    for (size_t i = 0; i < kMaxima; ++i) lacks |= -int32_t{maxima[i] < thresholds.amounts[i]};
    if (thresholds.has_lanes) {
      uint8_t deficit = 0;
      for (size_t i = 0; i < kLanes; ++i)
        deficit |= std::max(lanes[i], thresholds.lanes[i]) ^ lanes[i];
      lacks |= deficit;
    }
    return lacks == 0 && (thresholds.all_extended & ~extended_bits) == 0 &&
           (thresholds.any_gpu_model == 0 || (thresholds.any_gpu_model & model_bits) != 0);
  }

  // Whether every node within the bounds has NUMA cells.
  bool has_cells() const { return lanes[static_cast<size_t>(Lane::kCell)] != kUnlimitedCode; }

  // What scores read. ColumnRow has the same interface.
  int32_t most(Most feature, size_t dimension = 0) const {
    return maxima[static_cast<size_t>(feature) + dimension];
  }
  float least(Least feature, size_t dimension = 0) const {
    return minima[static_cast<size_t>(feature) + dimension];
  }
  uint32_t gpu_models() const { return model_bits; }

  std::array<int32_t, kMaxima> maxima{};
  std::array<float, kMinima> minima{};
  Lanes lanes{};  // maxima too
  uint32_t model_bits = 0;
  uint32_t extended_bits = 0;  // resources with a free amount
  uint32_t first_row = 0;
  uint32_t last_row = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_BOUNDS_H_
