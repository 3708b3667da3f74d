#include "scheduler/state/headroom.h"

#include <bit>

namespace blixard::scheduler {

void Headroom::ClaimNode(size_t row, int32_t sign) {
  if (row >= claims_.size()) {
    words_.resize(row / 64 + 1);
    claims_.resize(words_.size() * 64);
  }
  const bool was_claimed = Contains(row);
  claims_[row] += sign;
  if (Contains(row) == was_claimed) return;
  words_[row / 64] ^= uint64_t{1} << row % 64;
  size_ = was_claimed ? size_ - 1 : size_ + 1;
}

void Headroom::ClaimInDomain(absl::Span<const NodePartition::Word> domain, const Groups& groups,
                             int32_t sign) {
  const size_t begin = groups.first * kNodesPerGroup;
  const size_t end = begin + groups.count * kNodesPerGroup;
  size_t rank = 0;
  for (auto word = domain.rbegin(); word != domain.rend() && rank < end; ++word) {
    if (const auto rows = static_cast<size_t>(std::popcount(word->bits)); rank + rows <= begin) {
      rank += rows;
      continue;
    }
    for (uint64_t bits = word->bits; bits != 0 && rank < end; bits ^= std::bit_floor(bits)) {
      const auto bit = static_cast<size_t>(63 - std::countl_zero(bits));
      if (rank++ >= begin) ClaimNode(size_t{word->index} * 64 + bit, sign);
    }
  }
}

}  // namespace blixard::scheduler
