#include "rpc/operations/maintainer.h"

#include <glog/logging.h>

#include <chrono>
#include <utility>

#include "rpc/operations/internal_proposal.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

using StoredEvent = scheduler::stored::LifecycleRequest::MaintenanceEvent;

constexpr auto kMaintenancePollInterval = std::chrono::milliseconds(100);

}  // namespace

Maintainer::Maintainer(const ServiceParts& parts, scheduler::LifecycleDriver& leases,
                       NodeCommand command, const Auditor* auditor, Watchdog& watchdog)
    : parts_(parts),
      command_(std::move(command)),
      auditor_(auditor),
      driver_(parts.planner, leases),
      thread_(kMaintenancePollInterval,
              watchdog.Watch("the maintenance controller", [this] { Poll(); })) {}

void Maintainer::Poll() {
  ReportFinishedCommands();
  const auto is_cancelled = [this] {
    Watchdog::ReportProgress();  // a long dry run calls this regularly
    return is_stopping_.load() || !parts_.forwarder.IsLeader();
  };
  const auto is_running = [this](absl::string_view node) { return commands_.contains(node); };
  const auto list_replicas = [this] { return survey_.Take(); };
  const auto transfer = [this] { TransferLeadership(); };
  const auto is_unready = [this] { return parts_.self_check.Results().is_cut_off; };
  const std::vector<Event> events =
      is_cancelled() ? std::vector<Event>()
                     : driver_.Poll(std::chrono::steady_clock::now(),
                                    {command_.is_enabled(), is_running, list_replicas, transfer,
                                     is_cancelled, is_unready, command_.is_deferred});
  for (const Event& event : events) {
    if (event.kind != StoredEvent::HOLD) survey_.Restart();
    if (ProposeInternally(parts_, event.node, event.Encode()).value_or(0) == 0 ||
        !event.starts_command)
      continue;
    commands_[event.node] =
        std::async(std::launch::async, [this, event] { return RunCommand(event); });
  }
}

// Another leader has declared the outcome unknown by now, so only this one can still report it.
void Maintainer::ReportFinishedCommands() {
  std::erase_if(commands_, [this](const auto& entry) {
    if (entry.second.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return false;
    const Event& result = entry.second.get();
    const absl::Status reported = ProposeInternally(parts_, result.node, result.Encode()).status();
    return reported.ok() || absl::IsFailedPrecondition(reported) || !parts_.forwarder.IsLeader();
  });
}

// It is not cancelled with the leadership, because it may be flashing firmware.
Maintainer::Event Maintainer::RunCommand(Event begun) {
  LOG(INFO) << "running the maintenance command for node " << begun.node;
  const auto start = std::chrono::steady_clock::now();
  const absl::Status status =
      command_.Run(begun.node, begun.incarnation, [this] { return is_stopping_.load(); });
  const bool was_interrupted =
      is_stopping_.load() ||
      absl::FromChrono(std::chrono::steady_clock::now() - start) >= command_.timeout;
  const int result = status.ok() ? 0 : 1 + was_interrupted;
  ++results_[result];
  LOG(INFO) << "the maintenance command for node " << begun.node
            << (status.ok() ? " succeeded" : " did not succeed: ") << status.message();
  if (auditor_ != nullptr) {
    v1::ConfirmMaintenanceRequest record;
    record.set_id(begun.operation);
    record.set_node(begun.node);
    auditor_->RecordInternal("MaintenanceCommand", record, ToGrpcStatus(status));
  }
  constexpr std::array kKinds = {StoredEvent::COMMAND_SUCCEEDED, StoredEvent::COMMAND_FAILED,
                                 StoredEvent::COMMAND_UNKNOWN};
  return {.kind = kKinds[result],
          .operation = begun.operation,
          .node = std::move(begun.node),
          .message = std::string(status.message())};
}

void Maintainer::TransferLeadership() {
  if (!commands_.empty()) return;  // the reboot would kill them
  parts_.replica.Request({.kind = raft::ReplicaRequest::Kind::kTransfer});
}

}  // namespace blixard::rpc
