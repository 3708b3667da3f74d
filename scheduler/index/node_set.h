// Sets of nodes as bitmaps over the fleet's rows. One operation on 100,000 nodes reads 25 KB.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_SET_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_SET_H_

#include <glog/logging.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "absl/types/span.h"
#include "memory_optimization/arena.h"
#include "scheduler/state/node_partition.h"

namespace blixard::scheduler {

inline constexpr size_t kNoRow = SIZE_MAX;

using Bitmap = absl::Span<const uint64_t>;

// An immutable view.
struct NodeSet {
  Bitmap words;
  size_t count = 0;

  bool Contains(size_t row) const { return (words[row / 64] >> row % 64 & 1) != 0; }

  // The lowest member from `from` to `last` inclusive, or kNoRow.
  size_t FindFirst(size_t from, size_t last = kNoRow) const {
    const size_t end = std::min(words.size(), last / 64 + 1);
    size_t word = from / 64;
    if (word >= end) return kNoRow;
    uint64_t bits = words[word] & ~uint64_t{0} << from % 64;
    while (bits == 0 && ++word < end) bits = words[word];
    const size_t row = word * 64 + static_cast<size_t>(std::countr_zero(bits));
    return bits != 0 && row <= last ? row : kNoRow;
  }

  // In ascending order.
  template <class Visit>
  void ForEach(const Visit& visit) const {
    for (size_t word = 0, left = count; left > 0; ++word) {
      for (uint64_t bits = words[word]; bits != 0; bits &= bits - 1, --left) {
        visit(word * 64 + static_cast<size_t>(std::countr_zero(bits)));
      }
    }
  }
};

inline void SetBit(absl::Span<uint64_t> words, size_t row, bool value) {
  uint64_t& word = words[row / 64];
  word = (word & ~(uint64_t{1} << row % 64)) | uint64_t{value} << row % 64;
}

inline void SetRows(absl::Span<const NodePartition::Word> rows, bool value,
                    absl::Span<uint64_t> words) {
  for (const auto& [index, bits] : rows)
    words[index] = value ? words[index] | bits : words[index] & ~bits;
}

// Uninitialized.
template <class T>
absl::Span<T> AllocateArray(memory::Arena& arena, size_t size) {
  void* const memory = arena.TryAllocate(size * sizeof(T), 64);
  CHECK(memory != nullptr) << "out of memory";
  return {static_cast<T*>(memory), size};
}

// A copy of `bitmap` that is cut or filled with zeros to `words` words.
inline absl::Span<uint64_t> PadBitmap(Bitmap bitmap, size_t words, memory::Arena& arena) {
  const absl::Span<uint64_t> padded = AllocateArray<uint64_t>(arena, words);
  const Bitmap given = bitmap.subspan(0, words);
  std::fill(std::copy(given.begin(), given.end(), padded.begin()), padded.end(), 0);
  return padded;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_SET_H_
