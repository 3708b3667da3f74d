// Resolves the node IDs in placement responses to names, which version 0.1.0 does not send.
#ifndef BLIXARD_RPC_CLI_NODE_NODE_NAMES_H_
#define BLIXARD_RPC_CLI_NODE_NODE_NAMES_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "rpc/cli/command_context.h"
#include "rpc/cli/placement_words.h"

namespace blixard::rpc {

// Looks a node up through a VM on it, because callers with the tenant role cannot list nodes.
// Makes one read per distinct node. Not thread-safe. `context` must outlive this object.
class NodeNames {
 public:
  NodeNames(const CommandContext& context, std::string tenant)
      : context_(context), tenant_(std::move(tenant)) {}

  // DescribeLocation for the VM named `vm`, with a lookup if the response does not name the node.
  template <class Placement>
  std::string Locate(const Placement& placement, const std::string& vm) {
    return placement.node_name().empty() ? Find(placement.node_id(), vm)
                                         : DescribeLocation(placement);
  }

 private:
  // Returns the name of the node on which `vm` was just placed. The placement has succeeded, so a
  // failed lookup is not an error: the result is then "node ID <node_id>".
  std::string Find(uint32_t node_id, const std::string& vm);

  const CommandContext& context_;
  std::string tenant_;
  std::map<uint32_t, std::string> names_;
  bool has_failed_ = false;  // stops further lookups, each of which could run into the timeout
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_NODE_NAMES_H_
