#include "scheduler/state/cell_locality.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>

namespace blixard::scheduler {
namespace {

using Resource = NodeParts::CellResource;

uint32_t CellsWith(const Resource& resource) {
  uint32_t cells = 0;
  for (size_t i = 0; i < kMaxCells; ++i) cells |= uint32_t{resource.promised[i] > 0} << i;
  return cells;
}

// Calls `visit(resource, cell, share)` with the resource's position in `parts`.
void ForEachShare(const NodeParts& parts, const Demand& demand, uint32_t cells, const auto& visit) {
  for (const auto& [kind, amount] : absl::MakeSpan(demand.others).first(demand.other_count)) {
    const Resource* resource = FindCellResource(parts, kind);
    if (resource == nullptr) continue;
    const uint32_t owners =
        (cells & CellsWith(*resource)) != 0 ? cells & CellsWith(*resource) : cells;
    uint32_t remainder = amount % std::popcount(cells);
    for (uint32_t left = cells; left != 0; left &= left - 1) {
      const int cell = std::countr_zero(left);
      const auto owners_left = static_cast<uint32_t>(std::popcount(owners & left));
      const uint32_t extra =
          (owners >> cell & 1) != 0 ? (remainder + owners_left - 1) / owners_left : 0;
      remainder -= extra;
      visit(resource - parts.cell_resources.data(), cell,
            static_cast<int32_t>(amount / std::popcount(cells) + extra));
    }
  }
}

bool HasResources(const NodeParts& parts, const Demand& demand, uint32_t cells) {
  bool has_all = true;
  ForEachShare(parts, demand, cells, [&](size_t resource, size_t cell, int32_t share) {
    has_all &= share == 0 || parts.cell_resources[resource].free[cell] >= share;
  });
  return has_all;
}

uint32_t DevicesOn(const NodeParts& parts, uint32_t cells) {
  uint32_t devices = 0;
  for (size_t i = 0; i < parts.device_count; ++i)
    devices |= uint32_t{(parts.device_cells[i] & cells) != 0} << i;
  return devices;
}

uint32_t DevicesWithRoom(const NodeParts& parts, const Demand& demand) {
  uint32_t devices = 0;
  for (size_t i = 0; demand.devices > 0 && i < parts.device_count; ++i) {
    const auto [model, free] = parts.devices[i];
    devices |= uint32_t{free >= demand.device_share && (demand.device_models >> model & 1) != 0}
               << i;
  }
  return devices;
}

// Of what the VM takes from the cells: vCPUs, or else its cell resources.
int64_t SumFree(const NodeParts& parts, const Demand& demand, uint32_t cells) {
  int64_t sum = 0;
  if (demand.cells == 0) {
    ForEachShare(parts, demand, cells, [&](size_t resource, size_t cell, int32_t /*share*/) {
      sum += parts.cell_resources[resource].free[cell];
    });
  }
  for (size_t i = 0; demand.cells > 0 && i < parts.cell_count; ++i) {
    if ((cells >> i & 1) != 0) sum += parts.cells[i].free_vcpu_milli;
  }
  return sum;
}

// Returns 0 if no set fits.
uint32_t FindCells(const NodeParts& parts, const Demand& demand, const Holding& held) {
  const uint32_t usable =
      demand.cells > 0 ? CellsThatFit(parts, demand) : (1U << parts.cell_count) - 1;
  const uint32_t devices =
      demand.device_locality == DeviceLocality::kAny ? 0 : DevicesWithRoom(parts, demand);
  std::tuple<int, bool, int, int64_t, uint32_t> best = {INT32_MAX, false, 0, 0, 0};
  for (uint32_t cells = usable; cells != 0; cells = (cells - 1) & usable) {
    if (demand.cells > 0 && std::popcount(cells) != demand.cells) continue;
    const int remote =
        std::max(demand.devices - std::popcount(devices & DevicesOn(parts, cells)), 0);
    if (remote > 0 && demand.device_locality == DeviceLocality::kRequired) continue;
    if (!HasResources(parts, demand, cells)) continue;
    best = std::min(best, {remote, cells != held.cells, std::popcount(cells),
                           SumFree(parts, demand, cells), cells});
  }
  return std::get<uint32_t>(best);
}

}  // namespace

const Resource* FindCellResource(const NodeParts& parts, uint32_t kind) {
  const auto resources = absl::MakeSpan(parts.cell_resources).first(parts.cell_resource_count);
  const Resource* found = std::ranges::find(resources, kind, &Resource::kind);
  return found == resources.end() ? nullptr : found;
}

uint8_t CellsWithResource(const NodeParts& parts, uint32_t kind) {
  const Resource* resource = FindCellResource(parts, kind);
  return resource == nullptr ? 0 : static_cast<uint8_t>(CellsWith(*resource));
}

bool UsesCellResources(const NodeParts& parts, const Demand& demand) {
  return std::any_of(
      demand.others.begin(), demand.others.begin() + demand.other_count,
      [&](const Demand::Other& other) { return FindCellResource(parts, other.kind) != nullptr; });
}

std::optional<Holding> FindLocalParts(const NodeParts& parts, const Demand& demand,
                                      const Holding& held) {
  Holding holding = {.node = held.node,
                     .cells = static_cast<uint8_t>(FindCells(parts, demand, held))};
  if (holding.cells == 0) return std::nullopt;
  const uint32_t local =
      demand.device_locality == DeviceLocality::kAny ? 0 : DevicesOn(parts, holding.cells);
  const auto rank = [&](int i) {
    return std::tuple((local >> i & 1) == 0, (held.devices >> i & 1) == 0, parts.devices[i].free);
  };
  uint32_t offered = DevicesWithRoom(parts, demand);
  while (offered != 0 && std::popcount(holding.devices) < demand.devices) {
    int best = std::countr_zero(offered);
    for (uint32_t left = offered; left != 0; left &= left - 1) {
      if (rank(std::countr_zero(left)) < rank(best)) best = std::countr_zero(left);
    }
    holding.devices |= 1U << best;
    offered ^= 1U << best;
  }
  return holding;
}

Misfit CheckLocalParts(const NodeParts& parts, Demand demand, DeviceLocality locality) {
  if (demand.device_locality == DeviceLocality::kPreferred) demand.device_locality = locality;
  if (!NeedsLocalParts(parts, demand) || FindCells(parts, demand, {}) != 0) return Misfit::kNone;
  demand.device_locality = DeviceLocality::kAny;
  const bool lacks_resources =
      UsesCellResources(parts, demand) && FindCells(parts, demand, {}) == 0;
  return lacks_resources ? Misfit::kCellResource : Misfit::kDeviceLocality;
}

bool FitsLocally(const NodeParts& parts, const Demand& demand, const Holding& holding) {
  if (!NeedsLocalParts(parts, demand)) return true;
  return holding.cells != 0 && HasResources(parts, demand, holding.cells) &&
         (demand.device_locality != DeviceLocality::kRequired ||
          (holding.devices & ~DevicesOn(parts, holding.cells)) == 0);
}

void AddCellResources(NodeParts& parts, const Demand& demand, const Holding& holding,
                      int32_t sign) {
  if (parts.cell_resource_count == 0 || holding.cells == 0) return;
  ForEachShare(parts, demand, holding.cells, [&](size_t resource, size_t cell, int32_t share) {
    parts.cell_resources[resource].free[cell] += sign * share;
  });
}

}  // namespace blixard::scheduler
