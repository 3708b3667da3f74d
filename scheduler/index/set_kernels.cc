#include "scheduler/index/set_kernels.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <utility>

#include "absl/types/span.h"

// Highway compiles this file once per instruction set and selects one at run time.
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "scheduler/index/set_kernels.cc"
#include <hwy/foreach_target.h>
#include <hwy/highway.h>

HWY_BEFORE_NAMESPACE();
namespace blixard::scheduler::HWY_NAMESPACE {

namespace hn = hwy::HWY_NAMESPACE;

size_t AndWords(Bitmap set, const uint64_t* other, uint64_t invert, uint64_t* HWY_RESTRICT out) {
  const hn::ScalableTag<uint64_t> lanes;
  auto counts = hn::Zero(lanes);
  size_t word = 0;
  for (; word + hn::Lanes(lanes) <= set.size(); word += hn::Lanes(lanes)) {
    const auto bits = hn::And(hn::LoadU(lanes, set.data() + word),
                              hn::Xor(hn::LoadU(lanes, other + word), hn::Set(lanes, invert)));
    hn::StoreU(bits, lanes, out + word);
    counts = hn::Add(counts, hn::PopulationCount(bits));
  }
  size_t count = hn::GetLane(hn::SumOfLanes(lanes, counts));
  for (; word < set.size(); ++word) {
    out[word] = set[word] & (other[word] ^ invert);
    count += hwy::PopCount(out[word]);
  }
  return count;
}

// Bit i: values[i] < threshold, for one block.
HWY_INLINE uint64_t BitsBelow(const int32_t* values, int32_t threshold) {
  const hn::CappedTag<int32_t, 16> lanes;
  uint64_t bits = 0;
  for (size_t row = 0; row < kBlockRows; row += hn::Lanes(lanes)) {
    uint8_t mask[8] = {};
    const auto below = hn::Lt(hn::LoadU(lanes, values + row), hn::Set(lanes, threshold));
    hn::StoreMaskBits(lanes, below, mask);
    bits |= (mask[0] | uint64_t{mask[1]} << 8) << row;
  }
  return bits;
}

// Returns the number of rows left.
size_t ClearCodesBelow(const uint8_t* codes, uint8_t code, Bitmap set, uint64_t* out) {
  const hn::CappedTag<uint8_t, kBlockRows> lanes;
  size_t count = 0;
  for (size_t i = 0; i < set.size(); ++i, codes += kBlockRows) {
    uint64_t below = 0;
    for (size_t row = 0; row < kBlockRows; row += hn::Lanes(lanes)) {
      uint64_t mask = 0;
      hn::StoreMaskBits(lanes, hn::Lt(hn::LoadU(lanes, codes + row), hn::Set(lanes, code)),
                        reinterpret_cast<uint8_t*>(&mask));
      below |= mask << row;
    }
    out[i] = set[i] & ~below;
    count += hwy::PopCount(out[i]);
  }
  return count;
}

void CompareBlocks(const int64_t* values, LabelOperator op, int64_t bound,
                   absl::Span<uint64_t> words) {
  const hn::CappedTag<int64_t, 8> lanes;
  // Inverting all bits reverses the order.
  const auto flip = hn::Set(lanes, op == LabelOperator::kGreater ? -1 : 0);
  const auto limit = hn::Xor(hn::Set(lanes, bound), flip);
  for (uint64_t& word : words) {
    uint64_t bits = 0;
    for (size_t row = 0; row < kBlockRows; row += hn::Lanes(lanes)) {
      const auto value = hn::LoadU(lanes, values + row);
      uint8_t mask[8] = {};
      hn::StoreMaskBits(lanes, hn::Lt(hn::Xor(value, flip), limit), mask);
      bits |= uint64_t{mask[0]} << row;
    }
    word = bits;
    values += kBlockRows;
  }
}

void ClearBelow(const FeatureColumns& columns, size_t feature, int32_t threshold,
                absl::Span<uint64_t> words) {
  if (feature < columns.block_maxima.size()) {
    if (threshold == 0 && columns.negative_rows[feature] == 0) return;
    const int32_t* highest = columns.block_maxima[feature].data();
    for (size_t i = 0; i < words.size(); ++i) words[i] &= -uint64_t{highest[i] >= threshold};
  }
  const int32_t* values = columns.maxima[feature].data();
  for (size_t i = 0; i < words.size(); ++i) {
    const int32_t* block = values + i * kBlockRows;
    if (words[i] == 0) continue;
    if (std::has_single_bit(words[i])) {  // reads one cache line instead of four
      words[i] &= -uint64_t{block[std::countr_zero(words[i])] >= threshold};
    } else {
      words[i] &= ~BitsBelow(block, threshold);
    }
  }
}

// Clears the rows that have no bit of `wanted`.
void ClearWithout(const uint32_t* values, uint32_t wanted, absl::Span<uint64_t> words) {
  for (size_t i = 0; i < words.size(); ++i, values += kBlockRows) {
    if (words[i] == 0) continue;
    int32_t has[kBlockRows];
    for (size_t row = 0; row < kBlockRows; ++row) has[row] = (values[row] & wanted) != 0;
    words[i] &= ~BitsBelow(has, 1);
  }
}

size_t ClearUnmet(const FeatureColumns& columns, const Thresholds& thresholds,
                  absl::Span<uint64_t> words) {
  for (size_t i = 0; thresholds.has_lanes && i < kLanes; ++i) {
    const uint8_t code = thresholds.lanes[i];
    if (code > 0) ClearCodesBelow(columns.lanes[i].data(), code, words, words.data());
  }
  for (size_t i = 0; i < kMaxima; ++i) {
    const int32_t amount = thresholds.amounts[i];
    if (amount != Thresholds::kAny) ClearBelow(columns, i, amount, words);
  }
  if (thresholds.any_gpu_model != 0) {
    ClearWithout(columns.model_bits.data(), thresholds.any_gpu_model, words);
  }
  for (uint32_t left = thresholds.all_extended; left != 0; left &= left - 1) {
    ClearWithout(columns.extended_bits.data(), left & -left, words);
  }
  size_t count = 0;
  for (const uint64_t word : words) count += hwy::PopCount(word);
  return count;
}

// Writes the shortfalls of `count` rows as the bits of floats, which order like integers because
// none is negative.
template <class Columns>
HWY_INLINE void ComputeShortfalls(const Columns& free, size_t first, size_t count,
                                  const Resources& want, int32_t* HWY_RESTRICT out) {
  float sums[kBlockRows] = {};
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const auto wanted = static_cast<float>(want.*kDimensions[i].amount);
    if (wanted == 0) continue;
    const float scale = 1 / wanted;
    const int32_t* values = free[i].data() + first;
    for (size_t row = 0; row < count; ++row) {
      const float lack = wanted - static_cast<float>(values[row]);
      sums[row] += (lack > 0 ? lack : 0) * scale;
    }
  }
  std::memcpy(out, sums, count * sizeof(float));
}

size_t SmallestShortfall(Bitmap set, const FeatureColumns& columns, const Resources& want) {
  size_t best_row = kNoRow;
  int32_t best = INT32_MAX;
  int32_t bounds[kBlockRows];  // of the next blocks
  int32_t rows[kBlockRows];
  for (size_t block = 0; block < set.size(); ++block) {
    if (block % kBlockRows == 0) {
      const size_t count = std::min(kBlockRows, set.size() - block);
      ComputeShortfalls(columns.block_maxima, block, count, want, bounds);
    }
    if (bounds[block % kBlockRows] >= best || set[block] == 0) continue;
    const bool is_sparse = hwy::PopCount(set[block]) <= 2;  // then fewer cache lines are read
    if (!is_sparse) ComputeShortfalls(columns.maxima, block * kBlockRows, kBlockRows, want, rows);
    for (uint64_t bits = is_sparse ? set[block] : set[block] & BitsBelow(rows, best); bits != 0;
         bits &= bits - 1) {
      const auto row = static_cast<size_t>(std::countr_zero(bits));
      if (is_sparse)
        ComputeShortfalls(columns.maxima, block * kBlockRows + row, 1, want, rows + row);
      if (rows[row] >= best) continue;
      best = rows[row];
      best_row = block * kBlockRows + row;
    }
  }
  return best_row;
}

}  // namespace blixard::scheduler::HWY_NAMESPACE
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace blixard::scheduler {

HWY_EXPORT(AndWords);
HWY_EXPORT(ClearCodesBelow);
HWY_EXPORT(ClearUnmet);
HWY_EXPORT(CompareBlocks);
HWY_EXPORT(SmallestShortfall);

NodeSet Intersect(const NodeSet& set, Bitmap other, memory::Arena& arena) {
  const absl::Span<uint64_t> out = AllocateArray<uint64_t>(arena, set.words.size());
  return {out, HWY_DYNAMIC_DISPATCH(AndWords)(set.words, other.data(), 0, out.data())};
}

NodeSet Subtract(const NodeSet& set, Bitmap other, memory::Arena& arena) {
  const absl::Span<uint64_t> out = AllocateArray<uint64_t>(arena, set.words.size());
  return {out, HWY_DYNAMIC_DISPATCH(AndWords)(set.words, other.data(), UINT64_MAX, out.data())};
}

NodeSet KeepMeeting(const NodeSet& set, const FeatureColumns& columns, const Thresholds& thresholds,
                    memory::Arena& arena) {
  const absl::Span<uint64_t> out = AllocateArray<uint64_t>(arena, set.words.size());
  std::copy(set.words.begin(), set.words.end(), out.begin());
  return {out, HWY_DYNAMIC_DISPATCH(ClearUnmet)(columns, thresholds, out)};
}

NodeSet KeepRoughlyMeeting(const NodeSet& set, const FeatureColumns& columns,
                           const Thresholds& thresholds, memory::Arena& arena) {
  NodeSet kept = set;
  Thresholds others = thresholds;
  for (size_t i = 0; i < columns.free_codes.size(); ++i) {
    const uint8_t code = EncodeFree(i, std::exchange(others.amounts[i], Thresholds::kAny));
    if (code > 0) kept = KeepAtLeast(kept, columns.free_codes[i], code, arena);
  }
  return KeepMeeting(kept, columns, others, arena);
}

NodeSet KeepAtLeast(const NodeSet& set, absl::Span<const uint8_t> column, uint8_t code,
                    memory::Arena& arena) {
  const absl::Span<uint64_t> out = AllocateArray<uint64_t>(arena, set.words.size());
  return {out, HWY_DYNAMIC_DISPATCH(ClearCodesBelow)(column.data(), code, set.words, out.data())};
}

void CompareAll(absl::Span<const int64_t> values, LabelOperator op, int64_t bound,
                absl::Span<uint64_t> words) {
  HWY_DYNAMIC_DISPATCH(CompareBlocks)(values.data(), op, bound, words);
}

// The best of the first rows says how much of each resource a better one must have at least.
size_t FindSmallestShortfall(NodeSet set, const FeatureColumns& columns, const Resources& want,
                             memory::Arena& arena) {
  constexpr size_t kSampleWords = 64;
  const size_t end = std::min(set.FindFirst(0) / kBlockRows + kSampleWords, set.words.size());
  const size_t sampled =
      HWY_DYNAMIC_DISPATCH(SmallestShortfall)(set.words.first(end), columns, want);
  if (end == set.words.size()) return sampled;
  double lack = 1e-4;  // covers rounding
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const double wanted = want.*kDimensions[i].amount;
    if (wanted > 0) lack += std::max(wanted - columns.maxima[i][sampled], 0.0) / wanted;
  }
  for (size_t i = 0; lack < 1 && i < kDimensions.size(); ++i) {
    const uint8_t code =
        EncodeFree(i, static_cast<int32_t>(want.*kDimensions[i].amount * (1 - lack)));
    if (code > 0) set = KeepAtLeast(set, columns.free_codes[i], code, arena);
  }
  return HWY_DYNAMIC_DISPATCH(SmallestShortfall)(set.words, columns, want);
}

}  // namespace blixard::scheduler
#endif
