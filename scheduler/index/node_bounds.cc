#include "scheduler/index/node_bounds.h"

#include "scheduler/state/cell_locality.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

int32_t& At(NodeBounds& node, Most feature) { return node.maxima[static_cast<size_t>(feature)]; }

float& At(NodeBounds& node, Least feature, size_t dimension = 0) {
  return node.minima[static_cast<size_t>(feature) + dimension];
}

uint8_t& At(NodeBounds& node, Lane lane) { return node.lanes[static_cast<size_t>(lane)]; }

void Raise(NodeBounds& node, Lane lane, int64_t amount) {
  At(node, lane) = std::max(At(node, lane), EncodeAmount(amount));
}

void AddCellGpus(const NodeParts& parts, size_t cell, NodeBounds& node) {
  int32_t free = 0;
  for (size_t i = 0; i < parts.device_count; ++i) {
    if ((parts.device_cells[i] >> cell & 1) != 0) free += std::max(parts.devices[i].free, 0);
  }
  if (free == 0) return;
  Raise(node, Lane::kCellGpus, free);
  Raise(node, Lane::kGpuCellVcpu, ScaleVcpu(parts.cells[cell].free_vcpu_milli));
  Raise(node, Lane::kGpuCellMemory, parts.cells[cell].free_memory_mib);
}

void AddCells(const NodeParts& parts, NodeBounds& node) {
  if (parts.cell_count == 0) {
    std::fill(&At(node, Lane::kCell), &At(node, Lane::kSecondCell), kUnlimitedCode);
    std::fill(&At(node, Lane::kGpuCellVcpu), &At(node, Lane::kExtended), kUnlimitedCode);
  }
  for (size_t cell = 0; cell < parts.cell_count; ++cell) {
    const CellSizes sizes =
        SizesOfCell(parts.cells[cell].free_vcpu_milli, parts.cells[cell].free_memory_mib);
    for (size_t i = 0; i < sizes.size(); ++i) {
      if (i < kSecondCellSizes)
        Raise(node, Lane::kSecondCell + i,
              std::min(DecodeAmount(At(node, Lane::kCell + i)), sizes[i]));
      Raise(node, Lane::kCell + i, sizes[i]);
    }
    AddCellGpus(parts, cell, node);
  }
}

void AddGpus(const NodeParts& parts, NodeBounds& node) {
  At(node, Least::kFreeGpuFraction) = -1;
  if (parts.device_count == 0) return;
  int32_t free = 0;
  for (size_t i = 0; i < parts.device_count; ++i) {
    const NodeParts::Device& gpu = parts.devices[i];
    free += std::max(gpu.free, 0);
    At(node, Most::kGpuShare) = std::max(At(node, Most::kGpuShare), gpu.free);
    At(node, Most::kWholeGpus) += gpu.free == kWholeDevice;
    node.model_bits |= FoldBits(uint64_t{1} << gpu.model);
  }
  const auto count = static_cast<float>(parts.device_count);
  At(node, Least::kFreeGpuFraction) = static_cast<float>(free) / (kWholeDevice * count);
  At(node, Least::kNegatedPerGpu) = -1 / count;
}

void AddExtendedResources(const NodeParts& parts, NodeBounds& node) {
  for (size_t i = 0; i < parts.other_count; ++i) {
    const NodeParts::Other& resource = parts.others[i];
    At(node, Most::kExtended) = std::max(At(node, Most::kExtended), resource.free);
    Raise(node, ExtendedLane(resource.kind), resource.free);
    const NodeParts::CellResource* split = FindCellResource(parts, resource.kind);
    int64_t highest = split == nullptr ? resource.free : 0;
    int64_t second = highest;
    for (size_t cell = 0; split != nullptr && cell < parts.cell_count; ++cell) {
      // Only VMs with cells test these lanes, and they need vCPUs there.
      if (parts.cells[cell].free_vcpu_milli <= 0) continue;
      second = std::max(second, std::min<int64_t>(highest, split->free[cell]));
      highest = std::max<int64_t>(highest, split->free[cell]);
      Raise(node, CellProductLane(resource.kind),
            ProductOf(parts.cells[cell].free_vcpu_milli, split->free[cell]));
    }
    if (split == nullptr)
      Raise(node, CellProductLane(resource.kind), ProductOf(INT32_MAX, resource.free));
    Raise(node, CellResourceLane(resource.kind), highest);
    Raise(node, SecondCellResourceLane(resource.kind), second);
    if (resource.free > 0) node.extended_bits |= FoldBits(uint64_t{1} << resource.kind);
  }
}

}  // namespace

NodeBounds NodeBounds::Of(const Fleet& fleet, size_t row, float cost) {
  const NodeRoom& room = fleet.room(row);
  NodeBounds node;
  node.first_row = node.last_row = static_cast<uint32_t>(row);
  for (size_t i = 0; i < room.free.size(); ++i) {
    node.maxima[i] = room.free[i];
    At(node, Least::kFree, i) = static_cast<float>(room.free[i]);
    At(node, Least::kPerUnit, i) = room.per_unit[i];
    At(node, Least::kNegatedPerUnit, i) = -room.per_unit[i];
  }
  At(node, Most::kCrowd) = static_cast<int32_t>(room.crowd());
  At(node, Most::kBusyUntil) = ToSignedTime(fleet.expected_end(row));
  At(node, Least::kCost) = cost;
  AddCells(fleet.parts(row), node);
  AddGpus(fleet.parts(row), node);
  AddExtendedResources(fleet.parts(row), node);
  return node;
}

}  // namespace blixard::scheduler
