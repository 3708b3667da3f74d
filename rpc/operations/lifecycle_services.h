// Everything that a replica adds for cluster operations: two services and the leader's threads.
#ifndef BLIXARD_RPC_OPERATIONS_LIFECYCLE_SERVICES_H_
#define BLIXARD_RPC_OPERATIONS_LIFECYCLE_SERVICES_H_

#include <optional>

#include "rpc/monitoring/operation_counts.h"
#include "rpc/operations/controller_threads.h"
#include "rpc/operations/node_service.h"
#include "rpc/operations/operations_service.h"
#include "rpc/operations/replica_reports.h"
#include "rpc/operations/status_thread.h"
#include "rpc/server/service_methods.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {

// Outlives the server.
class LifecycleServices {
 public:
  explicit LifecycleServices(const ServiceParts& parts) : parts_(parts) {}

  ServiceMethods OperationMethods() { return operations_.Methods(); }
  ServiceMethods NodeMethods() { return nodes_.Methods(); }
  ServiceMethods RelayMethods() { return nodes_.RelayMethods(); }

  // `auditor` may be null. Stop the controllers after Replica::Stop.
  void StartControllers(const NodeCommands& commands, const Auditor* auditor, Watchdog& watchdog) {
    status_.emplace(parts_.planner, problems());
    operations_.set_has_maintenance_command(commands.maintenance.is_enabled() ||
                                            commands.maintenance.is_deferred);
    controllers_.emplace(parts_, driver_, balancer_, commands, auditor, watchdog);
  }
  void StopControllers() {
    controllers_.reset();
    nodes_.StopRelay();
    status_.reset();
  }

  void Observe(const v1::ReplicaStatus& self, absl::Span<const v1::ReplicaStatus> peers) {
    RecordStatuses(parts_, self, peers, driver_);
    nodes_.SetMembers(self.members());
  }

  const scheduler::Balancer& balancer() const { return balancer_; }
  ProblemFinder& problems() const { return operations_.problems(); }

  // From any thread, while the controllers run.
  OperationCounts Count() const {
    OperationCounts counts = parts_.planner.applied().Read(
        [](const scheduler::ClusterState& state, raft::LogIndex /*applied*/) {
          return CountOperations(state);
        });
    counts.problems = operations_.problems().Find();
    counts.heartbeats = nodes_.heartbeats();
    counts.agent_certificate_expiry = nodes_.FindEarliestExpiry();
    counts.connected_agents = nodes_.CountAgents();
    counts.fences_succeeded = controllers_->fences_succeeded();
    counts.fences_failed = controllers_->fences_failed();
    counts.maintenance_commands = controllers_->maintainer().CountResults();
    counts.balancer_moves = controllers_->balancer_moves();
    counts.balancer = balancer_.status();
    counts.invalid_transitions = controllers_->invalid_transitions();
    return counts;
  }

 private:
  const ServiceParts parts_;
  scheduler::LifecycleDriver driver_{parts_.planner};
  scheduler::Balancer balancer_{parts_.planner};
  OperationsService operations_{parts_, driver_, balancer_};
  NodeService nodes_{parts_, driver_, balancer_};
  std::optional<ControllerThreads> controllers_;
  std::optional<StatusThread> status_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_LIFECYCLE_SERVICES_H_
