#include "rpc/wording/failure_tolerance.h"

#include <algorithm>
#include <bit>
#include <vector>

namespace blixard::rpc {
namespace {

// The search is exponential. Beyond this, any broken link counts as a tolerance of 0.
constexpr size_t kMaxSearchedVoters = 16;

// Voters are bits. `reaches[i]` includes voter i itself.
bool CanElect(uint32_t alive, const std::vector<uint32_t>& reaches, size_t quorum) {
  for (size_t i = 0; i < reaches.size(); ++i) {
    const auto reached = static_cast<size_t>(std::popcount(reaches[i] & alive));
    if ((alive >> i & 1) != 0 && reached >= quorum) return true;
  }
  return false;
}

}  // namespace

uint32_t ComputeFailureTolerance(const std::set<uint64_t>& working, size_t quorum,
                                 const BrokenLinks& broken) {
  if (working.size() <= quorum) return 0;
  const auto matters = [&](const auto& link) {
    return working.contains(link.first) && working.contains(link.second);
  };
  if (std::ranges::none_of(broken, matters)) return static_cast<uint32_t>(working.size() - quorum);
  if (working.size() > kMaxSearchedVoters) return 0;
  const std::vector<uint64_t> ids(working.begin(), working.end());
  std::vector<uint32_t> reaches(ids.size());
  for (size_t a = 0; a < ids.size(); ++a) {
    for (size_t b = 0; b < ids.size(); ++b) {
      if (!broken.contains({ids[a], ids[b]}) && !broken.contains({ids[b], ids[a]}))
        reaches[a] |= 1U << b;
    }
  }
  int fewest_fatal = static_cast<int>(ids.size());
  for (uint32_t failed = 0; failed < 1U << ids.size(); ++failed) {
    if (!CanElect(~failed, reaches, quorum))
      fewest_fatal = std::min(fewest_fatal, std::popcount(failed));
  }
  return static_cast<uint32_t>(std::max(fewest_fatal - 1, 0));
}

}  // namespace blixard::rpc
