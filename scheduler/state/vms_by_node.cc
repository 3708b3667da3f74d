#include "scheduler/state/vms_by_node.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

namespace blixard::scheduler {

void VmsByNode::Insert(NodeId node, uint32_t slot) {
  const auto id = static_cast<uint32_t>(node);
  if (id >= heads_.size()) heads_.resize(id + 1, kEnd);
  if (links_.empty()) links_.reserve(1024);  // skips the small doublings
  if (slot >= links_.size()) links_.resize(slot + 1);
  const uint32_t next = std::exchange(heads_[id], slot);
  links_[slot] = {.next = next};
  if (next != kEnd) links_[next].previous = slot;
}

void VmsByNode::Erase(NodeId node, uint32_t slot) {
  const auto [previous, next] = links_[slot];
  uint32_t& link = previous == kEnd ? heads_[static_cast<uint32_t>(node)] : links_[previous].next;
  DCHECK_EQ(link, slot) << "the VM is not on node " << node;
  link = next;
  if (next != kEnd) links_[next].previous = previous;
}

std::vector<uint32_t> VmsByNode::List(NodeId node) const {
  std::vector<uint32_t> slots;
  ForEach(node, [&](uint32_t slot) { slots.push_back(slot); });
  std::sort(slots.begin(), slots.end());
  return slots;
}

}  // namespace blixard::scheduler
