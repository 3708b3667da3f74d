// Drains and fences nodes, and takes the requests of their agents.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/controllers/drain.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance_requests.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"

namespace blixard::scheduler::commands {
namespace {

// A request for several nodes logs each of them and its operation.
constexpr size_t kBytesPerNode = 256;
constexpr size_t kMaxNodesBytes = kMaxLifecycleDecisionBytes - (size_t{32} << 10);

Result RefuseUnknownNode(absl::string_view name) {
  return Refuse(OutcomeCode::kNotFound, "node \"", name.substr(0, kMaxNameBytes), "\" not found");
}

// Validates a request for several nodes. `nodes` receives them in its order.
Result FindNodes(const Editor& editor, const Body::Nodes& request, std::vector<NodeId>& nodes) {
  if (request.nodes().empty() || request.nodes_size() > int{kMaxRequestedNodes}) {
    return Refuse(OutcomeCode::kBadArgument, "nodes: want 1 to ", kMaxRequestedNodes, ", got ",
                  request.nodes_size());
  }
  std::set<NodeId> seen;
  size_t bytes = 0;
  for (const Body::Nodes::Node& named : request.nodes()) {
    const NodeId node = nodes.emplace_back(editor.fleet().Find(named.name()));
    if (node == kNoNode) return RefuseUnknownNode(named.name());
    if (!seen.insert(node).second)
      return Refuse(OutcomeCode::kBadArgument, editor.Describe(node), " is named twice");
    std::string traits;
    if (editor.command().has_drain_nodes()) EncodeTraits(editor.fleet().spec(node), traits);
    bytes += kBytesPerNode + std::max(traits.size(), editor.table().node(node).ByteSizeLong());
    if (bytes <= kMaxNodesBytes) continue;
    return Refuse(OutcomeCode::kBadArgument, "these nodes do not fit one log entry; name at most ",
                  nodes.size() - 1, " of them at once");
  }
  return {};
}

// All nodes are cordoned before any VM moves, so none moves to another of them. A node that is
// being drained keeps its operation, with the new fallback.
Result Drain(Editor& editor, absl::Span<const NodeId> nodes) {
  const auto find = [&](NodeId node) {
    return lifecycle::FindOperation(editor, stored::Operation::DRAIN, node);
  };
  const auto added = static_cast<size_t>(std::ranges::count(nodes, 0U, find));
  if (Result limit = lifecycle::CheckOperationLimit(editor, added); !limit.ok()) return limit;
  uint64_t highest = 0;
  for (const NodeId node : nodes) {
    editor.Cordon(node);
    lifecycle::KeepCordoned(editor, node);
    highest =
        std::max(highest, lifecycle::StartDrain(editor, node, editor.command().drain_fallback()));
  }
  return {.id = highest};
}

}  // namespace

Result RunOnNode(Editor& editor, NodeCommand& command) {
  const NodeId node = editor.fleet().Find(editor.request().name);
  return node == kNoNode ? RefuseUnknownNode(editor.request().name) : command(editor, node);
}

Result DrainNode(Editor& editor, NodeId node) { return Drain(editor, {node}); }

Result DrainNodes(Editor& editor) {
  std::vector<NodeId> nodes;
  Result found = FindNodes(editor, editor.command().drain_nodes(), nodes);
  return found.ok() ? Drain(editor, nodes) : found;
}

Result StartMaintenance(Editor& editor) {
  return lifecycle::StartMaintenance(editor, editor.command().start_maintenance(),
                                     editor.command().drain_fallback());
}

Result ReportMaintenance(Editor& editor) {
  return lifecycle::ApplyMaintenanceEvent(editor, editor.request().name,
                                          editor.command().maintenance_event());
}

Result FenceNode(Editor& editor, NodeId node) {
  const Body::Fence& fence = editor.command().fence();
  Result current = lifecycle::CheckFence(editor, node, fence.incarnation());
  return current.ok() ? Result{.id = lifecycle::Fence(editor, node, fence)} : current;
}

// All nodes are fenced before any VM restarts, so their VMs are ranked together, as in
// PlanFailover.
Result FenceNodes(Editor& editor) {
  const Body::Nodes& request = editor.command().fence_nodes();
  std::vector<NodeId> nodes;
  Result result = FindNodes(editor, request, nodes);
  for (int i = 0; result.ok() && i < request.nodes_size(); ++i)
    result = lifecycle::CheckFence(editor, nodes[i], request.nodes(i).incarnation());
  for (int i = 0; result.ok() && i < request.nodes_size(); ++i) {
    Body::Fence fence;
    fence.set_incarnation(request.nodes(i).incarnation());
    result.id = std::max(result.id, lifecycle::Fence(editor, nodes[i], fence));
  }
  return result;
}

Result UnfenceNode(Editor& editor, NodeId node) { return lifecycle::Unfence(editor, node); }

Result JoinNode(Editor& editor, NodeId node) {
  return lifecycle::Join(editor, node, editor.command().join());
}

Result ReportGuests(Editor& editor, NodeId node) {
  return lifecycle::Report(editor, node, editor.command().report());
}

Result SetNodeCpu(Editor& editor, NodeId node) {
  if (HasAgent(editor.table().node(node))) {
    return Refuse(OutcomeCode::kUnsuitable, editor.Describe(node),
                  " has an agent, which reports its CPU features");
  }
  stored::HostRecord host;
  host.set_cpu_features(editor.command().set_node_cpu());
  host.cpu_features().empty() ? editor.Erase(RecordKind::kHost, static_cast<uint32_t>(node))
                              : editor.Put(node, host);
  return {};
}

Result ReportFenceFailure(Editor& editor, NodeId node) {
  const Body::FenceFailure& failure = editor.command().fence_failure();
  stored::NodeRecord record = editor.table().node(node);
  if (failure.incarnation() != record.incarnation()) return {};
  record.set_fence_error(failure.error().empty() ? "it gave no reason"
                                                 : ShortenText(failure.error()));
  editor.Put(node, record);
  return {};
}

Result PauseNodeFencing(Editor& editor, NodeId node) {
  stored::NodeRecord record = editor.table().node(node);
  record.set_fencing_paused(editor.command().pause_node_fencing());
  editor.Put(node, record);
  return {};
}

Result PauseFencing(Editor& editor) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.set_fencing_paused(editor.command().pause_fencing());
  editor.Put(cluster);
  return {};
}

}  // namespace blixard::scheduler::commands
