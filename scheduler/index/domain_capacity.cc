#include "scheduler/index/domain_capacity.h"

#include <algorithm>

#include "scheduler/state/fleet.h"

namespace blixard::scheduler {
namespace {

std::array<int32_t, 4> FreeOn(const Fleet& fleet, size_t row) {
  const NodeRoom& room = fleet.room(row);
  if (room.cordoned) return {};
  std::array<int32_t, 4> free{};
  for (size_t i = 0; i < room.free.size(); ++i) free[i] = std::max(room.free[i], 0);
  const NodeParts& parts = fleet.parts(row);
  for (size_t i = 0; i < parts.device_count; ++i) free[3] += std::max(parts.devices[i].free, 0);
  return free;
}

}  // namespace

size_t DomainCapacity::Sync(const Ledger& ledger, const GroupTable::TopologyView& topology) {
  const Fleet& fleet = ledger.fleet();
  if (topology.serial != topology_serial_) *this = {};
  topology_serial_ = topology.serial;
  shares_.resize(fleet.rows());
  free_.resize(topology.domains.domain_end());
  size_t rows = 0;
  const auto update = [&](size_t row) {
    Add(shares_[row], -1);
    shares_[row] = {.domain = topology.domains.DomainOf(row), .free = FreeOn(fleet, row)};
    Add(shares_[row], 1);
    ++rows;
  };
  const ChangeLog& nodes = ledger.groups().node_log();
  if (changes_seen_ == 0) node_changes_seen_ = nodes.end();  // the fleet's log covers every row
  nodes.Replay(node_changes_seen_, fleet.rows(), update);
  fleet.log().Replay(changes_seen_, fleet.rows(), update);
  return rows;
}

void DomainCapacity::Add(const Share& share, int64_t sign) {
  if (share.domain == NodePartition::kNoDomain) return;
  for (size_t i = 0; i < share.free.size(); ++i) free_[share.domain][i] += sign * share.free[i];
}

}  // namespace blixard::scheduler
