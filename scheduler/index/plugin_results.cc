#include "scheduler/index/plugin_results.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/model/custom_score.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kMaxExactTiers = 12;
constexpr size_t kSmallestTier = 16;

std::vector<float> ChooseFloors(absl::Span<const float> scores) {
  std::set<float> floors = {0};
  for (size_t row = 0; row < scores.size() && floors.size() <= kMaxExactTiers; ++row) {
    if (scores[row] < kInfeasible) floors.insert(scores[row]);
  }
  if (floors.size() > kMaxExactTiers) {
    floors = {0};
    std::vector<float> lowest;
    std::ranges::copy_if(scores, std::back_inserter(lowest),
                         [](float score) { return score < kInfeasible; });
    while (lowest.size() > kSmallestTier) {
      const auto median = lowest.begin() + std::ssize(lowest) / 2;
      std::ranges::nth_element(lowest, median);
      floors.insert(*median);
      lowest.erase(median, lowest.end());
    }
  }
  return {floors.begin(), floors.end()};
}

// Without branches, since the scores of neighbouring rows are unrelated. NaN is in the first tier.
uint32_t FindTier(absl::Span<const float> floors, float score) {
  uint32_t tier = 0;
  for (const float floor : floors.subspan(1)) tier += floor <= score;
  return tier;
}

}  // namespace

size_t PluginResults::Sync(const Fleet& fleet, size_t words, uint64_t version,
                           absl::FunctionRef<Result(size_t row)> evaluate) {
  size_t calls = 0;
  const auto score_of = [&](size_t row) {
    if (!fleet.room(row).is_node()) return kInfeasible;
    const Result result = evaluate(row);
    reads_usage_ |= result.reads_usage;
    ++calls;
    return result.score;
  };
  const ChangeLog& log = reads_usage_ ? fleet.log() : fleet.spec_log();
  uint64_t seen = reads_usage_ ? changes_seen_ : spec_changes_seen_;
  if (tiers_.empty() || version != version_ || log.IsOverrun(seen, fleet.rows() + 1)) {
    words_ = words;
    version_ = version;
    scores_.assign(words * 64, kInfeasible);
    for (size_t row = 0; row < fleet.rows(); ++row) scores_[row] = score_of(row);
    SplitIntoTiers();
  } else {
    for (; seen < log.end(); ++seen, ++updates_) Store(log.at(seen), score_of(log.at(seen)));
    if (!scores_.empty() && updates_ > kSmallestTier + fleet.rows() / 4) SplitIntoTiers();
  }
  changes_seen_ = fleet.log().end();
  spec_changes_seen_ = fleet.spec_log().end();
  return calls;
}

void PluginResults::SplitIntoTiers() {
  floors_ = ChooseFloors(scores_);
  tiers_.assign(floors_.size(), std::vector<uint64_t>(words_));
  updates_ = 0;
  bool is_exact = true;
  for (size_t row = 0; row < scores_.size(); ++row) is_exact &= Mark(row, scores_[row]);
  if (is_exact) scores_ = std::vector<float>();
}

void PluginResults::Store(size_t row, float score) {
  if (!Mark(row, score) && scores_.empty()) {
    std::vector<float> scores(words_ * 64);
    for (size_t each = 0; each < scores.size(); ++each) scores[each] = At(each);
    scores_ = std::move(scores);
  }
  if (!scores_.empty()) scores_[row] = score;
}

// Puts the row into its tier. Returns whether the tier alone tells its score.
bool PluginResults::Mark(size_t row, float score) {
  const uint32_t own = FindTier(floors_, score);
  for (size_t tier = 0; tier < tiers_.size(); ++tier) {
    SetBit(absl::MakeSpan(tiers_[tier]), row, tier >= own && score != kInfeasible);
  }
  return score == floors_[own] || score == kInfeasible;
}

uint32_t PluginResults::TierOf(size_t row) const {
  if (!scores_.empty()) return FindTier(floors_, scores_[row]) + (scores_[row] == kInfeasible);
  uint32_t tier = 0;
  while (tier <= last_tier() && !NodeSet{.words = tiers_[tier]}.Contains(row)) ++tier;
  return tier;
}

float PluginResults::At(size_t row) const {
  if (!scores_.empty()) return scores_[row];
  const uint32_t tier = TierOf(row);
  return tier > last_tier() ? kInfeasible : floors_[tier];
}

size_t PluginResults::ComputeBytes() const {
  return scores_.capacity() * sizeof(float) + tiers_.size() * words_ * sizeof(uint64_t);
}

}  // namespace blixard::scheduler
