#include "scheduler/replicated/leader/maintenance_driver.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance_requests.h"

namespace blixard::scheduler {
namespace {

using EventRecord = stored::LifecycleRequest::MaintenanceEvent;
using NodeProgress = stored::Maintenance::Node;

// Names a node that cannot be emptied, and why. Empty if each can, on its own. A drain that only
// waits for other work counts as possible. `effects` gets the nodes, each after the VMs that its
// drain would stop.
std::string FindStuckNode(Sandbox& sandbox, const stored::MaintenanceOrder& order,
                          stored::Eviction fallback, absl::FunctionRef<bool()> is_cancelled,
                          std::vector<Prediction::Effect>& effects) {
  stored::LifecycleRequest drain;
  drain.set_drain(true);
  drain.set_drain_fallback(fallback);
  const std::string body = drain.SerializeAsString();
  const Fleet& fleet = sandbox.state().ledger().fleet();
  for (const uint32_t entry : order.nodes()) {
    const NodeId node{entry / 2};
    if (!fleet.Contains(node)) continue;
    const std::string name(fleet.name(node));
    const std::optional<Prediction> predicted =
        sandbox.DryRun({.op = RequestOp::kLifecycle, .name = name, .body = body}, is_cancelled);
    if (!predicted) break;
    std::string why = predicted->message;
    for (const stored::Operation& operation : predicted->operations) {
      if (!operation.blocked()) continue;
      const std::string tenant =
          operation.blocked_tenant().empty() ? "" : operation.blocked_tenant() + "/";
      why = absl::StrCat(
          operation.blocked_vm().empty() ? "" : "VM " + tenant + operation.blocked_vm() + ": ",
          operation.reason());
    }
    if (!why.empty())
      return absl::StrCat("nothing was changed, because node \"", name,
                          "\" cannot be emptied: ", why);
    for (const Prediction::Effect& effect : predicted->effects) {
      if (effect.kind == Prediction::Effect::Kind::kStop) effects.push_back(effect);
    }
    effects.push_back({.kind = Prediction::Effect::Kind::kMaintain, .source = name});
  }
  return "";
}

// An earlier operation may have left the host of a replica in its operator's hands.
std::string FindReplicaInMaintenance(const ClusterState& state, NodeId own) {
  const Fleet& fleet = state.ledger().fleet();
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (fleet.room(row).cordoned && node != own && fleet.Contains(node) &&
        state.lifecycle().node(node).in_maintenance() &&
        fleet.attributes(row).FindLabel(lifecycle::kReplicaLabel))
      return absl::StrCat("it hosts a replica, and so does node \"", fleet.name(node),
                          "\", which is still in maintenance; uncordon that once it is ready");
  }
  return "";
}

}  // namespace

std::string MaintenanceDriver::Event::Encode() const {
  stored::LifecycleRequest request;
  EventRecord& event = *request.mutable_maintenance_event();
  event.set_kind(kind);
  event.set_operation(operation);
  event.set_message(message);
  return request.SerializeAsString();
}

std::vector<MaintenanceDriver::Event> MaintenanceDriver::Poll(Time now, const Owner& owner) {
  stored::Operation operation;
  std::vector<NodeView> nodes;
  const uint64_t id = planner_.applied().Read([&](const ClusterState& state, raft::LogIndex) {
    const LifecycleTable& table = state.lifecycle();
    const Fleet& fleet = state.ledger().fleet();
    if (table.FindMaintenance() != 0) operation = table.operation(table.FindMaintenance());
    for (const NodeProgress& progress : operation.maintenance().nodes()) {
      const NodeId node{progress.id()};
      if (!lifecycle::StillExists(fleet, operation.maintenance(), node)) continue;
      NodeView& view =
          nodes.emplace_back(NodeView{.progress = progress, .record = table.node(node)});
      if (const auto replica =
              fleet.attributes(Fleet::RowOf(node)).FindLabel(lifecycle::kReplicaLabel))
        view.replica = std::string(*replica);
    }
    return table.FindMaintenance();
  });
  if (std::exchange(operation_, id) != id) returning_since_.clear();
  std::vector<Event> events;
  const auto add = [&](std::optional<Event> event) {
    if (!event) return;
    event->operation = id;
    events.push_back(*std::move(event));
  };
  if (id != 0 && !operation.maintenance().is_checked()) add(Check(id, owner));
  for (const NodeView& node : nodes) add(FindEvent(operation, node, now, owner));
  return events;
}

std::optional<MaintenanceDriver::Event> MaintenanceDriver::Check(uint64_t id,
                                                                 const Owner& owner) const {
  Sandbox sandbox(planner_);
  const LifecycleTable& table = sandbox.state().lifecycle();
  const stored::MaintenanceOrder order = table.maintenance_order(id);
  std::vector<Prediction::Effect> effects;
  std::string problem =
      FindStuckNode(sandbox, order, table.operation(id).fallback(), owner.is_cancelled, effects);
  if (owner.is_cancelled()) return std::nullopt;
  return Event{.kind = EventRecord::CHECKED, .message = std::move(problem)};
}

std::optional<MaintenanceDriver::Event> MaintenanceDriver::FindEvent(
    const stored::Operation& operation, const NodeView& node, Time now, const Owner& owner) {
  const NodeProgress& progress = node.progress;
  const std::string& name = progress.name();
  if (progress.phase() == NodeProgress::RUNNING_COMMAND && !owner.is_running_command(name))
    return Event{.kind = EventRecord::COMMAND_UNKNOWN,
                 .node = name,
                 .message = "the leader changed while it ran"};
  if (progress.phase() == NodeProgress::RETURNING) {
    // The lease of a host that has just been rebooted may not have run out.
    const Time since = returning_since_.try_emplace(name, now).first->second;
    const bool is_heard = leases_.FindLastHeartbeat(name).value_or(std::nullopt) > since;
    const bool is_ready = StateOf(node.record) == NodeState::kReady &&
                          node.record.report_sequence() > 0 && node.record.unknown_vms().empty();
    if (is_heard && is_ready && !progress.is_back())
      return Event{.kind = EventRecord::RETURNED, .node = name};
  }
  if (progress.phase() != NodeProgress::EMPTY || !lifecycle::MayHandOver(operation))
    return std::nullopt;
  const bool runs_command = operation.maintenance().runs_command();
  std::string obstacle;
  if (runs_command && !owner.has_command) {
    obstacle = "the leader has no --maintenance-command";
  } else if (owner.is_running_command(name)) {
    obstacle = "an earlier maintenance command is still running";
  } else if (node.replica) {
    obstacle = planner_.applied().Read([&](const ClusterState& state, raft::LogIndex) {
      return FindReplicaInMaintenance(state, NodeId{progress.id()});
    });
    if (obstacle.empty()) obstacle = owner.find_obstacle(*node.replica);
    obstacle = obstacle.substr(0, kMaxStatusMessageBytes);
  }
  if (obstacle.empty())
    return Event{.kind = EventRecord::BEGIN,
                 .node = name,
                 .starts_command = runs_command,
                 .incarnation = node.record.incarnation()};
  if (obstacle == progress.message()) return std::nullopt;
  return Event{.kind = EventRecord::HOLD, .node = name, .message = std::move(obstacle)};
}

std::optional<Prediction> PredictMaintenance(const PlacementPlanner& planner,
                                             const Request& request,
                                             absl::FunctionRef<bool()> is_cancelled) {
  Sandbox sandbox(planner);
  std::optional<Prediction> prediction = sandbox.DryRun(request, is_cancelled);
  if (!prediction || prediction->code != OutcomeCode::kOk) return prediction;
  stored::LifecycleRequest body;
  CHECK(body.ParseFromString(std::string(request.body)));
  const Fleet& fleet = sandbox.state().ledger().fleet();
  const stored::MaintenanceOrder order =
      lifecycle::OrderNodes(fleet, body.start_maintenance()).value();
  stored::Operation& operation = prediction->operations.at(0);
  operation.clear_maintenance();
  std::vector<Prediction::Effect> effects;
  operation.set_reason(FindStuckNode(sandbox, order, body.drain_fallback(), is_cancelled, effects));
  if (is_cancelled()) return std::nullopt;
  operation.set_state(operation.reason().empty() ? stored::Operation::SUCCEEDED
                                                 : stored::Operation::FAILED);
  if (!operation.reason().empty()) return prediction;
  operation.set_done(operation.total());
  prediction->effects = std::move(effects);
  return prediction;
}

}  // namespace blixard::scheduler
