// The order and the packing of VMs that have lost their nodes, for all predictions of a recovery.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_LOST_VMS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_LOST_VMS_H_

#include <cstddef>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Books all of `gang` or none, preferably on the nodes that it names. It is parallel to `unit`,
// whose VMs are released.
using PlaceUnit =
    absl::FunctionRef<bool(absl::Span<const ResidentVm> unit, std::vector<VmToPlace> gang)>;

// Moves the VMs within the open transaction, and returns those that fit nowhere. Running VMs go
// first, and then the most urgent. Tied VMs move together if they can, and otherwise one by one.
// Nodes of last resort count only for a VM that comes from one.
//
// With `search_effort`, a packing that leaves out a running VM is rolled back and repeated after a
// bounded search for an arrangement of them all, and then no stopped VM goes with its group. The
// placements that the search costs are added to it.
std::vector<ResidentVm> PackLostVms(Engine& engine, std::vector<ResidentVm> vms, PlaceUnit place,
                                    size_t* search_effort = nullptr);

// As PlaceAll, but searches all nodes if those that `gang` names do not fit.
std::vector<Decision> PlacePreferring(Engine& engine, std::vector<VmToPlace> gang);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_LOST_VMS_H_
