// The search structures derived from a Fleet. They follow its change log, and hold nothing that
// depends on the requests, so no workload needs a warm-up.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_INDEX_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_INDEX_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/index/node_columns.h"
#include "scheduler/index/node_set.h"
#include "scheduler/index/node_tree.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Not thread-safe.
class NodeIndex {
 public:
  // `fleet` must outlive the index.
  explicit NodeIndex(const Fleet& fleet) : fleet_(fleet) {}

  // Catches up with the fleet. The accessors show the state at the latest call.
  void Sync();
  // Announces a change of the row, so that the next Sync waits less for memory.
  void Prefetch(size_t row) const;

  const NodeTree& tree() const { return tree_; }
  const FeatureColumns& columns() const { return columns_; }
  // The nodes that are not cordoned.
  NodeSet schedulable() const { return {.words = schedulable_, .count = schedulable_count_}; }

  size_t words() const { return schedulable_.size(); }  // of every bitmap
  size_t bytes() const {
    return words() * kBlockRows * (NodeTree::kBytesPerRow + FeatureColumns::kBytesPerRow);
  }

 private:
  void Grow();
  void Rebuild();
  void Update(size_t row, float cost);
  void UpdateColumns(size_t row, const NodeBounds& bounds);

  const Fleet& fleet_;
  NodeTree tree_;
  FeatureColumns columns_;
  std::vector<uint64_t> schedulable_;
  size_t schedulable_count_ = 0;
  uint64_t changes_seen_ = 0;
  uint64_t spec_changes_seen_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_INDEX_H_
