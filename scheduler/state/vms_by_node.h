// An index from each node to its VMs, which the owner identifies by dense slot numbers.
#ifndef BLIXARD_SCHEDULER_STATE_VMS_BY_NODE_H_
#define BLIXARD_SCHEDULER_STATE_VMS_BY_NODE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scheduler/model/types.h"

namespace blixard::scheduler {

// One doubly linked list per node: 8 bytes per VM and O(1) per change. Not thread-safe.
class VmsByNode {
 public:
  void Insert(NodeId node, uint32_t slot);
  void Erase(NodeId node, uint32_t slot);

  // The slots of the node's VMs in ascending order. O(v log v) for v VMs on the node.
  std::vector<uint32_t> List(NodeId node) const;
  // Calls `visit(slot)` for the same slots, in no order.
  void ForEach(NodeId node, const auto& visit) const {
    const auto id = static_cast<uint32_t>(node);
    if (id >= heads_.size()) return;
    for (uint32_t slot = heads_[id]; slot != kEnd; slot = links_[slot].next) visit(slot);
  }

 private:
  static constexpr uint32_t kEnd = UINT32_MAX;

  struct Link {
    uint32_t previous = kEnd;
    uint32_t next = kEnd;
  };

  std::vector<uint32_t> heads_;  // by node ID
  std::vector<Link> links_;      // by slot
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_VMS_BY_NODE_H_
