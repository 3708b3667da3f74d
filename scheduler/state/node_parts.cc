#include "scheduler/state/node_parts.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <limits>
#include <optional>

#include "scheduler/state/cell_locality.h"

namespace blixard::scheduler {
namespace {

// What one cell gives to a VM that is spread evenly over several.
struct CellShare {
  int32_t vcpu_milli;
  int32_t memory_mib;
};

CellShare ShareOf(const Demand& demand) {
  const uint32_t cells = demand.cells;
  return {.vcpu_milli = static_cast<int32_t>((demand.resources.vcpu_milli + cells - 1) / cells),
          .memory_mib = static_cast<int32_t>((demand.resources.memory_mib + cells - 1) / cells)};
}

bool HasRoom(const NodeParts::Cell& cell, const CellShare& share) {
  return cell.free_vcpu_milli >= share.vcpu_milli && cell.free_memory_mib >= share.memory_mib;
}

bool Suits(const NodeParts::Device& device, const Demand& demand) {
  return (demand.device_models >> device.model & 1) != 0;
}

bool HasRoom(const NodeParts::Device& device, const Demand& demand) {
  return device.free >= demand.device_share && Suits(device, demand);
}

// Picks `count` of `size` places: those with room that have the least left, then those without, the
// emptiest first. `room(i)` and `left(i)` tell of place i.
template <class Room, class Left>
uint32_t PickTightest(size_t size, size_t count, const Room& room, const Left& left) {
  uint32_t picked = 0;
  for (size_t taken = 0; taken < count && taken < size; ++taken) {
    size_t best = size;
    int64_t best_rank = std::numeric_limits<int64_t>::max();
    for (size_t i = 0; i < size; ++i) {
      if ((picked >> i & 1) != 0) continue;
      const int64_t rank = room(i) ? left(i) : (int64_t{1} << 40) - left(i);
      if (rank >= best_rank) continue;
      best_rank = rank;
      best = i;
    }
    picked |= uint32_t{1} << best;
  }
  return picked;
}

// The largest share that one more VM can get.
CellShare LimitOf(const NodeParts::Cell& cell) {
  const CellSpec physical = cell.physical();
  return {.vcpu_milli = std::min(cell.free_vcpu_milli, static_cast<int32_t>(physical.vcpu_milli)),
          .memory_mib = std::min(cell.free_memory_mib, static_cast<int32_t>(physical.memory_mib))};
}

// Like PickTightest, but takes the places of `held` first, and fails if too few have room.
template <class Room, class Left>
std::optional<uint32_t> Repick(size_t size, size_t count, uint32_t held, const Room& room,
                               const Left& left) {
  size_t with_room = 0;
  for (size_t i = 0; i < size; ++i) with_room += room(i);
  if (with_room < count) return std::nullopt;
  constexpr int64_t kHeldBonus = int64_t{1} << 33;
  // Of the held places it keeps the emptiest, so a failed GPU is the first to go.
  return PickTightest(size, count, room, [&](size_t i) -> int64_t {
    return (held >> i & 1) != 0 ? -kHeldBonus - left(i) : left(i);
  });
}

std::optional<uint32_t> ResizeCells(const NodeParts& parts, const Demand& from, uint32_t held,
                                    const Demand& to) {
  if (to.cells == 0 || (to.cells == 1 && parts.cell_count == 0)) return 0;
  const CellShare share = ShareOf(to);
  const auto fits = [&](size_t i) {
    const CellShare had = (held >> i & 1) != 0 && from.cells > 0 ? ShareOf(from) : CellShare{};
    const CellShare limit = LimitOf(parts.cells[i]);
    return share.vcpu_milli <= std::max(had.vcpu_milli, limit.vcpu_milli) &&
           share.memory_mib <= std::max(had.memory_mib, limit.memory_mib);
  };
  return Repick(parts.cell_count, to.cells, held, fits,
                [&](size_t i) { return parts.cells[i].free_vcpu_milli; });
}

std::optional<uint32_t> ResizeDevices(const NodeParts& parts, const Demand& from, uint32_t held,
                                      const Demand& to) {
  const auto fits = [&](size_t i) {
    const int32_t had = (held >> i & 1) != 0 ? from.device_share : 0;
    return Suits(parts.devices[i], to) && to.device_share <= std::max(had, parts.devices[i].free);
  };
  return Repick(parts.device_count, to.devices, held, fits,
                [&](size_t i) { return parts.devices[i].free; });
}

// What the VM holds counts as free for it, even on an overfull node. So do the cells of its GPUs,
// unless it newly requires them.
ResizedParts ResizeLocalParts(NodeParts parts, const Demand& from, const Holding& held,
                              const Demand& to) {
  TakeParts(parts, from, held);
  for (size_t i = 0; i < kMaxCells; ++i) {
    NodeParts::Cell& cell = parts.cells[i];
    cell.free_vcpu_milli = std::max(cell.free_vcpu_milli, 0);
    cell.free_memory_mib = std::max(cell.free_memory_mib, 0);
    for (auto& resource : parts.cell_resources) resource.free[i] = std::max(resource.free[i], 0);
    if ((held.cells >> i & 1) == 0 || from.cells == 0) continue;
    cell.capacity.vcpu_milli =
        std::max(cell.capacity.vcpu_milli, cell.reserved.vcpu_milli + ShareOf(from).vcpu_milli);
    cell.capacity.memory_mib =
        std::max(cell.capacity.memory_mib, cell.reserved.memory_mib + ShareOf(from).memory_mib);
  }
  for (size_t i = 0; i < parts.device_count; ++i) {
    parts.devices[i].free = std::max(parts.devices[i].free, 0);
    if ((held.devices >> i & 1) != 0 && to.device_locality <= from.device_locality)
      parts.device_cells[i] |= held.cells;
  }
  ReturnParts(parts, from, held);
  if (const std::optional<Holding> found = FindLocalParts(parts, to, held))
    return {.holding = *found};
  return {.misfit = CheckLocalParts(parts, to, DeviceLocality::kAny)};
}

NodeParts::Other* FindOther(NodeParts& parts, uint32_t kind) {
  const auto end = parts.others.begin() + parts.other_count;
  const auto found = std::find_if(
      parts.others.begin(), end, [&](const NodeParts::Other& other) { return other.kind == kind; });
  return found == end ? nullptr : &*found;
}

const NodeParts::Other* FindOther(const NodeParts& parts, uint32_t kind) {
  return FindOther(const_cast<NodeParts&>(parts), kind);
}

void AddOthers(NodeParts& parts, const Demand& demand, int32_t sign) {
  for (size_t i = 0; i < demand.other_count; ++i) {
    const Demand::Other& want = demand.others[i];
    NodeParts::Other* other = FindOther(parts, want.kind);
    if (other != nullptr) other->free += sign * static_cast<int32_t>(want.amount);
  }
}

void AddCells(NodeParts& parts, const Demand& demand, const Holding& holding, int32_t sign) {
  AddCellResources(parts, demand, holding, sign);
  if (holding.cells == 0 || demand.cells == 0) return;
  const CellShare share = ShareOf(demand);
  for (size_t i = 0; i < parts.cell_count; ++i) {
    if ((holding.cells >> i & 1) == 0) continue;
    parts.cells[i].free_vcpu_milli += sign * share.vcpu_milli;
    parts.cells[i].free_memory_mib += sign * share.memory_mib;
  }
}

void AddDevices(NodeParts& parts, const Demand& demand, const Holding& holding, int32_t sign) {
  for (size_t i = 0; i < parts.device_count; ++i) {
    if ((holding.devices >> i & 1) == 0) continue;
    parts.devices[i].free += sign * demand.device_share;
  }
}

}  // namespace

LackingOther FindLackingOther(const NodeParts& parts, const Demand& demand) {
  for (size_t i = 0; i < demand.other_count; ++i) {
    const NodeParts::Other* other = FindOther(parts, demand.others[i].kind);
    const int64_t available = other == nullptr ? 0 : other->free;
    if (available < demand.others[i].amount) {
      return {.wanted = demand.others[i].amount, .available = available};
    }
  }
  return {};
}

size_t CountCellsWithRoom(const NodeParts& parts, const Demand& demand) {
  if (parts.cell_count == 0) return 1;
  const CellShare share = ShareOf(demand);
  size_t with_room = 0;
  for (size_t i = 0; i < parts.cell_count; ++i) with_room += HasRoom(parts.cells[i], share);
  return with_room;
}

size_t CountDevicesWithRoom(const NodeParts& parts, const Demand& demand) {
  size_t with_room = 0;
  for (size_t i = 0; i < parts.device_count; ++i) with_room += HasRoom(parts.devices[i], demand);
  return with_room;
}

Misfit CheckParts(const NodeParts& parts, const Demand& demand) {
  if (FindLackingOther(parts, demand).wanted > 0) return Misfit::kOther;
  if (demand.cells > 0 && CountCellsWithRoom(parts, demand) < demand.cells) return Misfit::kCells;
  if (CountDevicesWithRoom(parts, demand) < demand.devices) return Misfit::kDevices;
  return NeedsLocalParts(parts, demand) ? CheckLocalParts(parts, demand, DeviceLocality::kAny)
                                        : Misfit::kNone;
}

bool CanHold(const NodeParts& parts, const Demand& demand) {
  for (size_t i = 0; i < demand.other_count; ++i) {
    const NodeParts::Other* other = FindOther(parts, demand.others[i].kind);
    if (other == nullptr) return false;
    const int64_t used = int64_t{other->promised} - other->free;
    if (used + demand.others[i].amount > kMaxAmount) return false;
  }
  size_t devices = 0;
  for (size_t i = 0; i < parts.device_count; ++i) {
    const NodeParts::Device& device = parts.devices[i];
    const bool countable = device.free >= static_cast<int32_t>(kWholeDevice - kMaxAmount);
    devices += countable && Suits(device, demand);
  }
  return devices >= demand.devices && std::max<size_t>(parts.cell_count, 1) >= demand.cells;
}

bool CanHave(const NodeParts& parts, const Demand& demand, const Holding& holding) {
  if (holding.cells >> parts.cell_count != 0 || holding.devices >> parts.device_count != 0) {
    return false;
  }
  for (size_t i = 0; i < parts.device_count; ++i) {
    if ((holding.devices >> i & 1) != 0 && !Suits(parts.devices[i], demand)) return false;
  }
  const bool has_cells =
      demand.cells == 0 && UsesCellResources(parts, demand)
          ? holding.cells != 0
          : std::popcount(holding.cells) == (parts.cell_count > 0 ? demand.cells : 0);
  return has_cells && std::popcount(holding.devices) == demand.devices;
}

Holding PickParts(const NodeParts& parts, const Demand& demand) {
  Holding holding;
  if (NeedsLocalParts(parts, demand)) {
    const std::optional<Holding> local = FindLocalParts(parts, demand);
    if (local && std::popcount(local->devices) == demand.devices) return *local;
    for (size_t i = 0; i < demand.other_count; ++i)
      holding.cells |= CellsWithResource(parts, demand.others[i].kind);
  }
  if (demand.cells > 0 && parts.cell_count > 0) {
    const CellShare share = ShareOf(demand);
    holding.cells = static_cast<uint8_t>(PickTightest(
        parts.cell_count, demand.cells, [&](size_t i) { return HasRoom(parts.cells[i], share); },
        [&](size_t i) { return parts.cells[i].free_vcpu_milli; }));
  }
  holding.devices = static_cast<uint16_t>(PickTightest(
      parts.device_count, demand.devices,
      [&](size_t i) { return HasRoom(parts.devices[i], demand); },
      [&](size_t i) {
        const NodeParts::Device& device = parts.devices[i];
        return Suits(device, demand) ? device.free : std::numeric_limits<int32_t>::min();
      }));
  return holding;
}

uint8_t CellsThatFit(const NodeParts& parts, const Demand& demand) {
  if (demand.cells == 0) return 0;
  const CellShare share = ShareOf(demand);
  uint32_t cells = 0;
  for (size_t i = 0; i < parts.cell_count; ++i) {
    const CellShare limit = LimitOf(parts.cells[i]);
    cells |= uint32_t{share.vcpu_milli <= limit.vcpu_milli && share.memory_mib <= limit.memory_mib}
             << i;
  }
  return static_cast<uint8_t>(cells);
}

Holding PickFittingParts(const NodeParts& parts, const Demand& demand) {
  Holding holding = PickParts(parts, demand);
  if (demand.cells > 0 && (holding.cells & ~CellsThatFit(parts, demand)) != 0) {
    holding.cells = static_cast<uint8_t>(ResizeCells(parts, {}, 0, demand).value_or(holding.cells));
  }
  return holding;
}

ResizedParts ResizeParts(const NodeParts& parts, const Demand& from, const Holding& held,
                         const Demand& to) {
  const std::optional<uint32_t> cells = ResizeCells(parts, from, held.cells, to);
  if (!cells) return {.misfit = Misfit::kCells};
  const std::optional<uint32_t> devices = ResizeDevices(parts, from, held.devices, to);
  if (!devices) return {.misfit = Misfit::kDevices};
  if (NeedsLocalParts(parts, to)) return ResizeLocalParts(parts, from, held, to);
  return {.holding = {.node = held.node,
                      .devices = static_cast<uint16_t>(*devices),
                      .cells = static_cast<uint8_t>(*cells)}};
}

void TakeParts(NodeParts& parts, const Demand& demand, const Holding& holding) {
  AddOthers(parts, demand, -1);
  AddCells(parts, demand, holding, -1);
  AddDevices(parts, demand, holding, -1);
}

void ReturnParts(NodeParts& parts, const Demand& demand, const Holding& holding) {
  AddOthers(parts, demand, 1);
  AddCells(parts, demand, holding, 1);
  AddDevices(parts, demand, holding, 1);
}

}  // namespace blixard::scheduler
