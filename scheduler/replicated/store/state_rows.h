// Nodes, VMs and definitions as bytes, for the digest and for snapshots alike. (What is remembered
// of requests comes as rows already: raft/runtime/remembered_requests.h.)
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_ROWS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_ROWS_H_

#include <cstdint>

#include "memory_optimization/byte_writer.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/format/resources_codec.h"
#include "scheduler/replicated/store/vm_table.h"

namespace blixard::scheduler {

// Id (4), registration (8), capacity (12) of a NodeView or ClusterImage::Node; its name comes last,
// and in the digest what is used on it before that.
template <class Node>
void PutNodeHead(const Node& node, memory::ByteWriter& out) {
  out.Put(static_cast<uint32_t>(node.id));
  out.Put(static_cast<uint64_t>(node.registration));
  PutResources(node.capacity, out);
}

// Slot (4), id (8), node id (4), resources (12), name (1 + n).
inline void PutVm(uint32_t slot, const Vm& vm, memory::ByteWriter& out) {
  out.Put(slot);
  out.Put(static_cast<uint64_t>(vm.placement.id));
  out.Put(static_cast<uint32_t>(vm.placement.node));
  PutResources(vm.placement.resources, out);
  out.PutText(vm.name.view());
}

// Whether a VM has more than that: a tenant, needs, labels, an end, or parts of its node.
inline bool HasMore(const Vm& vm) {
  const VmPlacement& placement = vm.placement;
  return vm.texts != VmTexts{} || placement.until > 0 || placement.devices > 0 ||
         placement.cells > 0;
}

// The end it is expected to have (4), devices (2), cells (1); its texts follow.
inline void PutMore(const Vm& vm, memory::ByteWriter& out) {
  out.Put(vm.placement.until);
  out.Put(vm.placement.devices);
  out.Put(vm.placement.cells);
}
inline constexpr size_t kMoreBytes = 4 + 2 + 1;

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_ROWS_H_
