// Finds the node that a VM's record names.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_NODE_FINDER_H_
#define BLIXARD_RPC_INVENTORY_PLAN_NODE_FINDER_H_

#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/types/span.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

class NodeFinder {
 public:
  // `nodes` must outlive this object.
  explicit NodeFinder(absl::Span<const v1::Node> nodes);

  // By its name in the cluster. Returns nullptr if there is none.
  const v1::Node* Get(const std::string& name) const;

  // By the name in `item.node`. As a last resort, ignores case and a domain that only one of the
  // names has, with a warning. Fails the item and returns nullptr unless exactly one node matches.
  const v1::Node* Find(Item& item) const;

 private:
  using Index = absl::flat_hash_map<std::string, const v1::Node*>;  // nullptr: ambiguous

  Index by_name_;
  Index by_source_name_;
  Index by_lower_name_;
  Index by_host_name_;
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_NODE_FINDER_H_
