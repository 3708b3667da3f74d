// Resolves the node IDs in placement responses to names for text output.
#ifndef BLIXARD_RPC_CLI_NODE_NAMES_H_
#define BLIXARD_RPC_CLI_NODE_NAMES_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "rpc/client/placement_client.h"

namespace blixard::rpc {

// Looks a node up through a VM on it, because callers with the tenant role cannot list nodes.
// Makes one read per distinct node. Not thread-safe. `client` must outlive this object.
class NodeNames {
 public:
  NodeNames(PlacementClient& client, std::string tenant)
      : client_(client), tenant_(std::move(tenant)) {}

  // Returns the name of the node on which `vm` was just placed. The placement has succeeded, so a
  // failed lookup is not an error: the result is then "node ID <node_id>".
  std::string Find(uint32_t node_id, const std::string& vm);

 private:
  PlacementClient& client_;
  std::string tenant_;
  std::map<uint32_t, std::string> names_;
  bool has_failed_ = false;  // stops further lookups, each of which could run into the timeout
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_NAMES_H_
