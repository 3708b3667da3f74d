#include "scheduler/replicated/leader/maintenance_driver.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/leader/rollout_preview.h"
#include "scheduler/replicated/lifecycle/controllers/agreed_stops.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"

namespace blixard::scheduler {
namespace {

using EventRecord = stored::LifecycleRequest::MaintenanceEvent;
using NodeProgress = stored::Maintenance::Node;

// A patch may restart the agent before the reboot, so a new incarnation counts only for an agent
// that reports no boot ID.
bool HasRebooted(const NodeProgress& before, const stored::NodeRecord& now) {
  if (before.boot_id() == 0 && now.boot_id() == 0) return now.incarnation() != before.incarnation();
  return before.boot_id() != 0 && now.boot_id() != 0 && now.boot_id() != before.boot_id();
}

}  // namespace

std::string MaintenanceDriver::Event::Encode() const {
  stored::LifecycleRequest request;
  EventRecord& event = *request.mutable_maintenance_event();
  event.set_kind(kind);
  event.set_operation(operation);
  event.set_message(message);
  event.set_is_passing(is_passing);
  event.set_limits_stops(kind == EventRecord::CHECKED);
  event.mutable_stops()->Add(stops.begin(), stops.end());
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
      if (const auto replica = lifecycle::ReplicaOn(fleet, node))
        view.replica = std::string(*replica);
      if (progress.phase() == NodeProgress::EMPTY)
        view.obstacle = lifecycle::CheckHostsForHandOver(fleet, table, operation, node);
    }
    settle_time_ =
        std::chrono::seconds(operation.series() == 0 ? 0 : table.settings().host_settle_seconds());
    return table.FindMaintenance();
  });
  if (std::exchange(operation_, id) != id) returning_since_.clear();
  std::vector<Event> events;
  const auto add = [&](std::optional<Event> event) {
    if (!event) return;
    event->operation = id;
    events.push_back(*std::move(event));
  };
  if (id != 0 && !operation.maintenance().is_checked()) add(Check(owner));
  for (const NodeView& node : nodes) add(FindEvent(operation, node, now, owner));
  return events;
}

std::optional<MaintenanceDriver::Event> MaintenanceDriver::Check(const Owner& owner) const {
  std::optional<RolloutPreview> preview = PreviewRollout(planner_, nullptr, {}, owner.is_cancelled);
  if (!preview) return std::nullopt;
  Event event = {.kind = EventRecord::CHECKED,
                 .message = std::move(preview->failure),
                 .stops = {preview->stops.begin(), preview->stops.end()}};
  if (event.stops.size() > lifecycle::kMaxAgreedStops)
    event.stops.resize(lifecycle::kMaxAgreedStops);
  return event;
}

std::optional<lifecycle::HostWait> MaintenanceDriver::AwaitReturn(
    const stored::Operation& operation, const NodeView& node, Time now, const Owner& owner) {
  const stored::NodeRecord& record = node.record;
  const Time since = returning_since_.try_emplace(node.progress.name(), now).first->second;
  if (HasAgent(record)) {
    // The lease of a host that has just been rebooted may not have run out.
    const std::optional<Time> heard =
        leases_.FindLastHeartbeat(node.progress.name()).value_or(std::nullopt);
    const bool is_ready = StateOf(record) == NodeState::kReady && record.report_sequence() > 0 &&
                          record.unknown_vms().empty();
    if (heard <= since || !is_ready) return lifecycle::HostWait{};
    if (!HasRebooted(node.progress, record) && heard <= since + settle_time_)
      return lifecycle::HostWait{
          absl::StrCat("it has not rebooted, so it settles for ", settle_time_.count(), " s")};
  } else if (operation.maintenance().runs_command() && now < since + settle_time_) {
    return lifecycle::HostWait{
        absl::StrCat("it has no agent, so it settles for ", settle_time_.count(), " s")};
  }
  const bool is_stopping =
      operation.state() != stored::Operation::RUNNING || !operation.last_error().empty();
  if (!node.replica || operation.series() == 0 || is_stopping) return std::nullopt;
  const std::string problem = lifecycle::FindReplicaProblem(owner.list_replicas(), *node.replica);
  if (problem.empty()) return std::nullopt;
  return lifecycle::HostWait{"waiting for its replica: " + problem};
}

std::optional<lifecycle::HostWait> MaintenanceDriver::AwaitHandOver(
    const stored::Operation& operation, const NodeView& node, const Owner& owner) {
  if (operation.maintenance().runs_command() && owner.is_tie_breaker)
    return lifecycle::HostWait{
        .reason = "the leader is a tie-breaker, so the command waits until another voter can lead",
        .is_passing = true};
  if (operation.maintenance().runs_command() && !owner.has_command)
    return lifecycle::HostWait{"the leader has no --maintenance-command"};
  if (operation.maintenance().runs_command() && owner.is_unready())
    return lifecycle::HostWait{.reason = "the leader is shutting down or not ready",
                               .is_passing = true};
  if (owner.is_running_command(node.progress.name()))
    return lifecycle::HostWait{"an earlier maintenance command is still running"};
  if (!node.obstacle.empty()) return lifecycle::HostWait{node.obstacle};
  if (!node.replica) return std::nullopt;
  const lifecycle::Replicas replicas = owner.list_replicas();
  lifecycle::HostWait wait = lifecycle::CheckQuorumToHandOver(replicas, *node.replica);
  if (!wait.reason.empty()) return wait;
  if (replicas[0].id != *node.replica) return std::nullopt;
  owner.transfer_leadership();
  return lifecycle::HostWait{.reason = "it hosts the leader, which transfers its leadership first",
                             .is_passing = true};
}

std::optional<MaintenanceDriver::Event> MaintenanceDriver::FindEvent(
    const stored::Operation& operation, const NodeView& node, Time now, const Owner& owner) {
  const NodeProgress& progress = node.progress;
  const std::string& name = progress.name();
  if (progress.phase() == NodeProgress::RUNNING_COMMAND && !owner.is_running_command(name))
    return Event{.kind = EventRecord::COMMAND_UNKNOWN,
                 .node = name,
                 .message = "the leader changed while it ran"};
  std::optional<lifecycle::HostWait> wait;
  if (progress.phase() == NodeProgress::RETURNING && !progress.is_back()) {
    wait = AwaitReturn(operation, node, now, owner);
    if (!wait) return Event{.kind = EventRecord::RETURNED, .node = name};
  } else if (progress.phase() == NodeProgress::EMPTY && lifecycle::MayHandOver(operation)) {
    wait = AwaitHandOver(operation, node, owner);
    if (!wait) {
      return Event{.kind = EventRecord::BEGIN,
                   .node = name,
                   .starts_command = operation.maintenance().runs_command(),
                   .incarnation = node.record.incarnation()};
    }
  }
  if (!wait) return std::nullopt;
  std::string message = wait->reason.substr(0, kMaxStatusMessageBytes);
  if (message == progress.message()) return std::nullopt;
  return Event{.kind = EventRecord::HOLD,
               .node = name,
               .message = std::move(message),
               .is_passing = wait->is_passing};
}

std::optional<Prediction> PredictMaintenance(const PlacementPlanner& planner,
                                             const Request& request,
                                             const lifecycle::Replicas& replicas,
                                             absl::FunctionRef<bool()> is_cancelled) {
  std::optional<RolloutPreview> preview = PreviewRollout(planner, &request, replicas, is_cancelled);
  if (!preview) return std::nullopt;
  return std::move(preview->prediction);
}

}  // namespace blixard::scheduler
