#include "scheduler/index/node_index.h"

#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/types/span.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {
namespace {

float ParseCost(const Fleet& fleet, size_t row) {
  const auto label = fleet.attributes(row).FindLabel(kCostLabel);
  float cost = 0;
  return label && absl::SimpleAtof(*label, &cost) && std::isfinite(cost) ? cost : 0;
}

}  // namespace

void NodeIndex::Sync() {
  if (fleet_.rows() > words() * kBlockRows) Grow();
  const bool is_new = changes_seen_ == 0;
  if (is_new || fleet_.log().IsOverrun(changes_seen_, ChangeLog::kKept)) return Rebuild();
  fleet_.spec_log().Replay(spec_changes_seen_, fleet_.rows(),
                           [&](size_t row) { Update(row, ParseCost(fleet_, row)); });
  fleet_.log().Replay(changes_seen_, fleet_.rows(),
                      [&](size_t row) { Update(row, tree_.node(row).least(Least::kCost)); });
}

void NodeIndex::Prefetch(size_t row) const {
  __builtin_prefetch(&fleet_.room(row));
  if (row >= words() * kBlockRows) return;
  tree_.PrefetchRow(row);
  for (const Most feature : {Most::kVcpu, Most::kMemory, Most::kDisk}) {
    __builtin_prefetch(&columns_.maxima[static_cast<size_t>(feature)][row]);
  }
}

void NodeIndex::Rebuild() {
  for (size_t row = 0; row < fleet_.rows(); ++row) {
    const NodeBounds bounds = NodeBounds::Of(fleet_, row, ParseCost(fleet_, row));
    UpdateColumns(row, bounds);
    tree_.Store(fleet_, row, bounds);
  }
  tree_.Rebuild();
  changes_seen_ = fleet_.log().end();
  spec_changes_seen_ = fleet_.spec_log().end();
}

// Every bitmap operation pays for spare rows, so the growth factor is small.
void NodeIndex::Grow() {
  const size_t blocks = (fleet_.rows() + fleet_.rows() / 16) / kBlockRows + 1;
  schedulable_.resize(blocks);
  tree_.Grow(blocks * kBlockRows);
  columns_.Grow(blocks * kBlockRows);
}

void NodeIndex::Update(size_t row, float cost) {
  const NodeBounds bounds = NodeBounds::Of(fleet_, row, cost);
  UpdateColumns(row, bounds);
  tree_.Update(fleet_, row, bounds);
}

void NodeIndex::UpdateColumns(size_t row, const NodeBounds& bounds) {
  columns_.Update(row, tree_.node(row), bounds);
  const bool is_schedulable = fleet_.room(row).is_node() && !fleet_.room(row).cordoned;
  schedulable_count_ = schedulable_count_ + is_schedulable - schedulable().Contains(row);
  SetBit(absl::MakeSpan(schedulable_), row, is_schedulable);
}

}  // namespace blixard::scheduler
