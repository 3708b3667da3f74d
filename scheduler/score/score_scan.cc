#include "scheduler/score/score_scan.h"

#include <cstdint>

#include "scheduler/model/custom_score.h"
#include "scheduler/score/terms.h"

// Highway compiles this file once per instruction set and selects one at run time.
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "scheduler/score/score_scan.cc"
#include <hwy/foreach_target.h>
#include <hwy/highway.h>

HWY_BEFORE_NAMESPACE();
namespace blixard::scheduler::HWY_NAMESPACE {

template <class Term>
HWY_INLINE void AddTerm(const FeatureColumns& columns, const ScoreInput input, size_t first,
                        float* HWY_RESTRICT scores) {
  if (!Term::Applies(input)) return;
  for (size_t i = 0; i < kBlockRows; ++i)
    scores[i] += Term::Of(input, ColumnRow{columns, first + i});
}

template <class... Terms>
HWY_INLINE void ScoreBlock(TermList<Terms...> /*terms*/, const FeatureColumns& columns,
                           const ScoreInput& input, size_t first, float* HWY_RESTRICT scores) {
  (AddTerm<Terms>(columns, input, first, scores), ...);
}

// Bit i: values[i] < limit, for one block.
template <class T>
HWY_INLINE uint64_t FindBelow(const T* values, T limit) {
  namespace hn = hwy::HWY_NAMESPACE;
  const hn::CappedTag<T, 16> lanes;
  uint64_t bits = 0;
  for (size_t i = 0; i < kBlockRows; i += hn::Lanes(lanes)) {
    uint8_t mask[8] = {};
    hn::StoreMaskBits(lanes, hn::Lt(hn::LoadU(lanes, values + i), hn::Set(lanes, limit)), mask);
    bits |= (mask[0] | uint64_t{mask[1]} << 8) << i;
  }
  return bits;
}

void ScanBlocks(Bitmap set, const FeatureColumns& columns, const ScoreInput& input,
                const Thresholds& thresholds, absl::FunctionRef<float(const ScoredBlock&)> visit) {
  namespace hn = hwy::HWY_NAMESPACE;
  const hn::CappedTag<float, 16> lanes;
  float cutoff = kInfeasible;
  for (size_t block = 0; block < set.size(); ++block) {
    if (set[block] == 0) continue;
    HWY_ALIGN float scores[kBlockRows];
    for (size_t i = 0; i < kBlockRows; i += hn::Lanes(lanes))
      hn::Store(hn::Zero(lanes), lanes, scores + i);
    ScoreBlock(BaseScore{}, columns, input, block * kBlockRows, scores);
    uint64_t hits = set[block] & FindBelow(scores, cutoff);
    for (size_t i = 0; hits != 0 && i < kDimensions.size(); ++i) {
      if (const int32_t wanted = thresholds.amounts[i]; wanted != Thresholds::kAny)
        hits &= ~FindBelow(&columns.maxima[i][block * kBlockRows], wanted);
    }
    if (hits != 0)
      cutoff = visit({.first_row = block * kBlockRows, .hits = hits, .scores = scores});
  }
}

}  // namespace blixard::scheduler::HWY_NAMESPACE
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace blixard::scheduler {

HWY_EXPORT(ScanBlocks);

void ScanBaseScores(const NodeSet& set, const FeatureColumns& columns, const ScoreInput& input,
                    const Thresholds& thresholds,
                    absl::FunctionRef<float(const ScoredBlock&)> visit) {
  HWY_DYNAMIC_DISPATCH(ScanBlocks)(set.words, columns, input, thresholds, visit);
}

}  // namespace blixard::scheduler
#endif
