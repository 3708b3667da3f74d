// What some nodes have beside vCPU, memory and disk: NUMA cells, GPUs, named resources. Which cells
// and devices a VM gets is decided here, with integers only, so that everybody who places the same
// VM on the same node gives it the same ones.
#ifndef BLIXARD_SCHEDULER_STATE_NODE_PARTS_H_
#define BLIXARD_SCHEDULER_STATE_NODE_PARTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <type_traits>

#include "scheduler/model/demand.h"
#include "scheduler/model/node_spec.h"

namespace blixard::scheduler {

struct NodeParts {
  struct Cell {
    CellSpec capacity{};
    // Left by the VMs that want cells; the others float between them.
    int32_t free_vcpu_milli = 0;
    int32_t free_memory_mib = 0;
    CellSpec reserved{};  // its share of NodeSpec::reserved

    // The most that one VM can get, whatever the overcommit.
    CellSpec physical() const {
      return {capacity.vcpu_milli - reserved.vcpu_milli, capacity.memory_mib - reserved.memory_mib};
    }

    friend bool operator==(const Cell&, const Cell&) = default;
  };
  struct Device {
    uint32_t model = 0;
    int32_t free = 0;  // thousandths; a failed GPU starts from 0

    friend bool operator==(const Device&, const Device&) = default;
  };
  struct Other {
    uint32_t kind = 0;
    int32_t promised = 0;
    int32_t free = 0;

    friend bool operator==(const Other&, const Other&) = default;
  };

  // How one of the others is divided among the cells.
  struct CellResource {
    uint32_t kind = 0;
    std::array<int32_t, kMaxCells> promised{};
    std::array<int32_t, kMaxCells> free{};

    friend bool operator==(const CellResource&, const CellResource&) = default;
  };

  uint8_t cell_count = 0;
  uint8_t device_count = 0;
  uint8_t other_count = 0;
  uint8_t cell_resource_count = 0;
  std::array<Cell, kMaxCells> cells{};
  std::array<Device, kMaxDevices> devices{};
  std::array<Other, kMaxOthers> others{};
  std::array<uint8_t, kMaxDevices> device_cells{};  // as in Holding::cells; 0: unknown
  std::array<CellResource, kMaxCellResources> cell_resources{};

  friend bool operator==(const NodeParts&, const NodeParts&) = default;
};
static_assert(std::has_unique_object_representations_v<NodeParts>, "its bytes are hashed");

// kNone, kOther, kCells, kDevices, kCellResource or kDeviceLocality. A node without cells is one
// cell itself, hence not asked here for one.
Misfit CheckParts(const NodeParts& parts, const Demand& demand);

// What of it is there, where CheckParts says that something lacks.
struct LackingOther {
  int64_t wanted = 0;
  int64_t available = 0;
};
LackingOther FindLackingOther(const NodeParts& parts, const Demand& demand);
size_t CountCellsWithRoom(const NodeParts& parts, const Demand& demand);
size_t CountDevicesWithRoom(const NodeParts& parts, const Demand& demand);

// Whether a VM can run on a node with these parts, full or not: they are there, and what VMs have
// of a named resource stays within kMaxAmount.
bool CanHold(const NodeParts& parts, const Demand& demand);

// Whether the holding may be what such a VM has of these parts.
bool CanHave(const NodeParts& parts, const Demand& demand, const Holding& holding);

// Which cells and devices the demand gets: the fullest that have room, so that whole ones stay
// free. Where none has room, as for a VM that runs there already, the emptiest.
Holding PickParts(const NodeParts& parts, const Demand& demand);

// Bit i: cell i has room for the VM's share and is physically at least that large. Unlike
// CheckParts and PickParts, this is not bound to the log format of feature level 1.
uint8_t CellsThatFit(const NodeParts& parts, const Demand& demand);

// Like PickParts, but prefers CellsThatFit.
Holding PickFittingParts(const NodeParts& parts, const Demand& demand);

// The cells and GPUs of a VM that changes from `from` to `to`. It keeps those of `held` on which it
// does not grow or still fits. `parts` must not count the VM.
struct ResizedParts {
  Misfit misfit = Misfit::kNone;  // or what the cells or GPUs lack
  Holding holding{};
};
ResizedParts ResizeParts(const NodeParts& parts, const Demand& from, const Holding& held,
                         const Demand& to);

// Take what the holding says, and give it back.
void TakeParts(NodeParts& parts, const Demand& demand, const Holding& holding);
void ReturnParts(NodeParts& parts, const Demand& demand, const Holding& holding);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_NODE_PARTS_H_
