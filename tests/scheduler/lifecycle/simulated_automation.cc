#include "tests/scheduler/lifecycle/simulated_automation.h"

#include <glog/logging.h>

#include <optional>
#include <utility>

#include "scheduler/replicated/format/entry_codec.h"

namespace blixard::scheduler::lifecycle {

std::vector<std::string> SimulatedAutomation::Step(LifecycleDriver::Time now) {
  using Kinds = calls::Body::MaintenanceEvent;
  const auto never = [] { return false; };
  std::vector<std::string> requests;
  const auto send = [&](const Call& call) {
    requests.push_back(call.Encode({client_id_, ++sequence_}));
  };
  hosts_.ReportLoad(planner_.applied().Read([&](const ClusterState& state, raft::LogIndex) {
    return LoadClock(state.lifecycle().settings(), now);
  }),
                    balancer_.loads());
  if (const std::optional<std::string> body = balancer_.Poll(now, never))
    send({.name = "balancer", .body = *body});

  const auto is_running = [&](absl::string_view node) { return commands_.contains(node); };
  const auto list_replicas = [&] { return ListReplicas(); };
  const auto transfer = [&] {
    if (hosts_.environment() != nullptr) return hosts_.environment()->TransferLeadership();
    std::swap(replicas[0], replicas[1]);
  };
  std::vector<Event> events =
      driver_.Poll(now, {true, is_running, list_replicas, transfer, never, never});
  for (const auto& [node, operation] : commands_) {
    const CommandState state = hosts_.PollCommand(node);
    if (state == CommandState::kRunning) continue;
    const bool has_failed = state == CommandState::kFailed || node == failing_host;
    events.push_back({.kind = has_failed ? Kinds::COMMAND_FAILED : Kinds::COMMAND_SUCCEEDED,
                      .operation = operation,
                      .node = node});
  }
  for (Event& event : events) {
    send({.name = event.node, .body = event.Encode()});
    sent_[sequence_] = std::move(event);
  }
  return requests;
}

void SimulatedAutomation::OnApplied(absl::string_view entry) {
  using Kinds = calls::Body::MaintenanceEvent;
  if (sent_.empty() || !HoldsDecisions(entry)) return;
  EntryReader reader(entry);
  stored::EntryHeader header;
  CHECK(reader.Next(header));
  for (stored::Decision decision; reader.HasNext() && reader.Next(decision);) {
    if (decision.client_id() != client_id_ || !sent_.contains(decision.sequence())) continue;
    const Event event = std::move(sent_.extract(decision.sequence()).mapped());
    const bool is_result =
        event.kind == Kinds::COMMAND_SUCCEEDED || event.kind == Kinds::COMMAND_FAILED;
    if (is_result && commands_.contains(event.node) && commands_[event.node] == event.operation)
      commands_.erase(event.node);
    if (!event.starts_command || decision.vm_id() == 0) continue;
    hosts_.Maintain(event.node, event.operation);
    commands_[event.node] = event.operation;
  }
}

}  // namespace blixard::scheduler::lifecycle
