#include "scheduler/state/node_parts.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <limits>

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
  if (holding.cells == 0) return;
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
  return CountDevicesWithRoom(parts, demand) < demand.devices ? Misfit::kDevices : Misfit::kNone;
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
  return std::popcount(holding.cells) == (parts.cell_count > 0 ? demand.cells : 0) &&
         std::popcount(holding.devices) == demand.devices;
}

Holding PickParts(const NodeParts& parts, const Demand& demand) {
  Holding holding;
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
