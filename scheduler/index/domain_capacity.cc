#include "scheduler/index/domain_capacity.h"

#include <algorithm>

#include "scheduler/model/labels.h"

namespace blixard::scheduler {

size_t DomainCapacity::Sync(const Fleet& fleet, absl::string_view label) {
  fleet.spec_log().Replay(spec_changes_seen_, fleet.rows(), [&](size_t row) {
    partition_.Assign(row, FindLabel(fleet.profile(row).labels, label));
  });
  shares_.resize(fleet.rows());
  free_.resize(partition_.domain_end());
  size_t rows = 0;
  fleet.log().Replay(changes_seen_, fleet.rows(), [&](size_t row) {
    const NodeRoom& room = fleet.room(row);
    Share& share = shares_[row];
    if (share.domain != NodePartition::kNoDomain) free_[share.domain] -= share.free;
    share = {.domain = partition_.DomainOf(row),
             .free = room.cordoned ? 0 : std::max(room.free[0], 0)};
    if (share.domain != NodePartition::kNoDomain) free_[share.domain] += share.free;
    ++rows;
  });
  return rows;
}

std::optional<size_t> DomainCapacity::FindRoomiest() const {
  std::optional<size_t> best;
  int64_t most = 1;
  for (uint32_t domain = 0; domain < free_.size(); ++domain) {
    if (free_[domain] < most) continue;
    const size_t row = partition_.FirstRow(domain);
    if (!best || free_[domain] > most || row < *best) best = row;
    most = free_[domain];
  }
  return best;
}

}  // namespace blixard::scheduler
