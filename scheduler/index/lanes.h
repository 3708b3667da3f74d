// Free amounts that the index keeps in one byte each, on a logarithmic scale.
//
// Many of these fit one vector and one cache line. Rounding keeps the order, so comparing codes
// never rejects a node that fits. The constraints' own checks reject the few that only seem to.
#ifndef BLIXARD_SCHEDULER_INDEX_LANES_H_
#define BLIXARD_SCHEDULER_INDEX_LANES_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace blixard::scheduler {

// Exact up to 16, and then eight steps per doubling.
constexpr uint8_t EncodeAmount(int64_t amount) {
  const auto value = static_cast<uint32_t>(std::clamp<int64_t>(amount, 0, UINT32_MAX));
  const int shift = std::max(static_cast<int>(std::bit_width(value)) - 4, 0);
  return static_cast<uint8_t>(8 * shift + (value >> shift));
}

// The least amount with that code.
constexpr int64_t DecodeAmount(uint8_t code) {
  return code < 16 ? code : int64_t{8 + code % 8} << (code / 8 - 1);
}

// Makes a vCPU 1024, so that the usual sizes start a step.
constexpr int64_t ScaleVcpu(int64_t vcpu_milli) { return vcpu_milli * 128 / 125; }

// The vCPUs and the memory of a cell, and the vCPUs of the largest VM that fits it with 2, 4 and 8
// GiB per vCPU. The maxima of the first two may stem from different cells, but a high value of one
// of the others proves that a single cell has both.
using CellSizes = std::array<int64_t, 5>;
constexpr CellSizes SizesOfCell(int64_t vcpu_milli, int64_t memory_mib) {
  const int64_t vcpu = ScaleVcpu(vcpu_milli);
  return {vcpu, memory_mib, std::min(vcpu, memory_mib / 2), std::min(vcpu, memory_mib / 4),
          std::min(vcpu, memory_mib / 8)};
}

enum class Lane : uint8_t {
  kCell = 0,         // CellSizes, of any one NUMA cell
  kSecondCell = 5,   // the second highest of the first kSecondCellSizes
  kGpuCellVcpu = 7,  // of any one cell with a GPU that is not full
  kGpuCellMemory,
  kCellGpus,           // in thousandths, of any one cell
  kExtended = 10,      // ExtendedLane
  kCellResource = 17,  // CellResourceLane
  kSecondCellResource = 20,
  kCellProduct = 22,  // ProductOf the vCPUs and a resource of any one cell
};
inline constexpr size_t kSecondCellSizes = 2;
inline constexpr size_t kLanes = 24;
using Lanes = std::array<uint8_t, kLanes>;
// For a node that is one cell, and so limited only by its totals.
inline constexpr uint8_t kUnlimitedCode = UINT8_MAX;

constexpr Lane operator+(Lane first, size_t offset) {
  return static_cast<Lane>(static_cast<size_t>(first) + offset);
}

// The amount on the node, in any one of its cells, and in each of two. Further kinds share the
// lanes.
constexpr Lane ExtendedLane(uint32_t kind) { return Lane::kExtended + kind % 7; }
constexpr Lane CellResourceLane(uint32_t kind) { return Lane::kCellResource + kind % 3; }
constexpr Lane SecondCellResourceLane(uint32_t kind) {
  return Lane::kSecondCellResource + kind % 2;
}
constexpr Lane CellProductLane(uint32_t kind) { return Lane::kCellProduct + kind % 2; }

// A geometric mean, which is low if one cell has the vCPUs and another the resource.
constexpr int64_t ProductOf(int64_t vcpu_milli, int64_t amount) {
  return DecodeAmount((EncodeAmount(ScaleVcpu(vcpu_milli)) + EncodeAmount(amount)) / 2);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_LANES_H_
