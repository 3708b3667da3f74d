#include "scheduler/index/node_bounds.h"

#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

int32_t& At(NodeBounds& node, Most feature) { return node.maxima[static_cast<size_t>(feature)]; }

float& At(NodeBounds& node, Least feature, size_t dimension = 0) {
  return node.minima[static_cast<size_t>(feature) + dimension];
}

void AddCells(const NodeParts& parts, NodeBounds& node) {
  if (parts.cell_count == 0) {  // one cell, limited only by the node's totals
    At(node, Most::kCellVcpu) = At(node, Most::kCellMemory) = INT32_MAX;
  }
  const auto rank = [&](int32_t free, Most first, Most second) {
    At(node, second) = std::max(At(node, second), std::min(At(node, first), free));
    At(node, first) = std::max(At(node, first), free);
  };
  for (size_t i = 0; i < parts.cell_count; ++i) {
    rank(parts.cells[i].free_vcpu_milli, Most::kCellVcpu, Most::kSecondCellVcpu);
    rank(parts.cells[i].free_memory_mib, Most::kCellMemory, Most::kSecondCellMemory);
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
  At(node, Most::kBusyUntil) = ToSignedTime(fleet.busy_until(row));
  At(node, Least::kCost) = cost;
  AddCells(fleet.parts(row), node);
  AddGpus(fleet.parts(row), node);
  AddExtendedResources(fleet.parts(row), node);
  return node;
}

}  // namespace blixard::scheduler
