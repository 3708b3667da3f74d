// Chooses NUMA cells together with what belongs to them: cell resources and GPUs.
//
// A VM takes equal shares of a cell resource from its cells, and the remainder from those of them
// that have the resource. A VM that asks for no cells gets the fewest that have its amounts, and
// takes only these amounts from them.
#ifndef BLIXARD_SCHEDULER_STATE_CELL_LOCALITY_H_
#define BLIXARD_SCHEDULER_STATE_CELL_LOCALITY_H_

#include <cstdint>
#include <optional>

#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {

// Null if the node lacks the resource, or has it only as a whole.
const NodeParts::CellResource* FindCellResource(const NodeParts& parts, uint32_t kind);
// As in Holding::cells; 0 where the above is null.
uint8_t CellsWithResource(const NodeParts& parts, uint32_t kind);

bool UsesCellResources(const NodeParts& parts, const Demand& demand);

// Whether the rules of this file apply. They never do at feature level 1.
inline bool NeedsLocalParts(const NodeParts& parts, const Demand& demand) {
  return (demand.device_locality != DeviceLocality::kAny && parts.cell_count > 0) ||
         (parts.cell_resource_count > 0 && UsesCellResources(parts, demand));
}

// Among the sets of cells that fit, prefers the one with most of the VM's GPUs, then that of
// `held`, the smallest and the fullest. Returns nullopt if none fits. Tries at most 255 sets.
// Requires NeedsLocalParts. Whether the node has enough GPUs at all is not checked.
std::optional<Holding> FindLocalParts(const NodeParts& parts, const Demand& demand,
                                      const Holding& held = {});

// kNone, kCellResource or kDeviceLocality. A preference is checked as `locality` instead.
Misfit CheckLocalParts(const NodeParts& parts, Demand demand, DeviceLocality locality);

// Whether these cells have the VM's cell resources free, and its GPUs if it requires that.
bool FitsLocally(const NodeParts& parts, const Demand& demand, const Holding& holding);

// Adds the VM's shares to the free amounts if `sign` is 1, and subtracts them if it is -1.
void AddCellResources(NodeParts& parts, const Demand& demand, const Holding& holding, int32_t sign);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_CELL_LOCALITY_H_
