// The results of one plug-in for one cache key, on all nodes.
//
// The nodes are split into tiers by their score, so that a search can treat the plug-in like a soft
// constraint and usually looks only at the first. A few distinct scores get one tier each and need
// no column. Otherwise each tier is about twice as large as the one before it.
#ifndef BLIXARD_SCHEDULER_INDEX_PLUGIN_RESULTS_H_
#define BLIXARD_SCHEDULER_INDEX_PLUGIN_RESULTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/index/node_set.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Not thread-safe.
class PluginResults {
 public:
  struct Result {
    float score = 0;  // kInfeasible rejects the node; NaN means unknown
    bool reads_usage = false;
  };

  // Calls `evaluate` for the nodes that have changed, or for all if `version` has. `words` is the
  // size of a bitmap, and must stay the same. Returns the number of calls.
  size_t Sync(const Fleet& fleet, size_t words, uint64_t version,
              absl::FunctionRef<Result(size_t row)> evaluate);

  float At(size_t row) const;

  // Every score of a tier is at least its floor. The first has floor 0, and the unknown scores.
  uint32_t last_tier() const { return static_cast<uint32_t>(floors_.size() - 1); }
  float floor(uint32_t tier) const { return floors_[std::min(tier, last_tier())]; }
  uint32_t TierOf(size_t row) const;
  // The nodes of this tier and the lower ones. Rejected nodes are in none.
  Bitmap UpTo(uint32_t tier) const { return tiers_[std::min(tier, last_tier())]; }

  size_t ComputeBytes() const;

 private:
  void SplitIntoTiers();
  void Store(size_t row, float score);
  bool Mark(size_t row, float score);

  std::vector<float> floors_;
  std::vector<std::vector<uint64_t>> tiers_;
  std::vector<float> scores_;  // by row; empty while every score equals its tier's floor
  size_t words_ = 0;
  uint64_t version_ = 0;
  bool reads_usage_ = false;
  uint64_t changes_seen_ = 0;
  uint64_t spec_changes_seen_ = 0;
  size_t updates_ = 0;  // since the tiers were chosen
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_PLUGIN_RESULTS_H_
