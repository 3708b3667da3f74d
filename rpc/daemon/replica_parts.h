// The components of a ReplicaServer. Private to the files that implement it.
#ifndef BLIXARD_RPC_DAEMON_REPLICA_PARTS_H_
#define BLIXARD_RPC_DAEMON_REPLICA_PARTS_H_

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/runtime/replica.h"
#include "raft/runtime/replica_on_disk.h"
#include "rpc/daemon/option_rules.h"
#include "rpc/daemon/peer_flag_transport.h"
#include "rpc/daemon/replica_server.h"
#include "rpc/daemon/state_watch.h"
#include "rpc/daemon/unreachable_leader.h"
#include "rpc/dashboard/dashboard.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/monitoring_port.h"
#include "rpc/monitoring/reading.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/server_credentials.h"
#include "rpc/operations/lifecycle_services.h"
#include "rpc/server/grpc_server.h"
#include "rpc/service/access.h"
#include "rpc/service/admission.h"
#include "rpc/service/audit_log.h"
#include "rpc/service/auditor.h"
#include "rpc/service/backup_service.h"
#include "rpc/service/cluster_service.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/membership_service.h"
#include "rpc/service/placement_service.h"
#include "rpc/service/self_check.h"
#include "rpc/transport/peer_service.h"
#include "rpc/transport/peer_transport.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

struct ReplicaServer::Parts {
  // replica_parts.cc: builds the replica and its services.
  Parts(const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure);
  void Fail(const absl::Status& failure);
  absl::Status StartReplica(raft::LeadershipListener* leadership);
  void CreateServices(const std::string& listen);

  // replica_listeners.cc: the gRPC ports and their access rules.
  absl::Status SetUpAccess();
  grpc::Status Admit(CallContext& call);
  std::chrono::nanoseconds HoldLimit(const CallContext& call, const grpc::Status& status) const;
  GrpcServerOptions ServerOptions(const std::string& listen);
  absl::Status OpenListeners(const std::string& listen);
  absl::Status OpenRaftListener();

  // replica_monitoring.cc: self-checks, metrics and the dashboard.
  void StartChecks();
  raft::ReplicaStatus Status();
  void CheckSelf();
  void ProbeDisk();
  void CheckLeader(const v1::ReplicaStatus& self, const std::vector<v1::ReplicaStatus>& peers,
                   bool missed_leader);
  void ReportHealth(const Health& health);
  void LogChanges(raft::ReplicaStatus now);
  void PollStatus();
  void ObserveCertificates();
  Reading Read();
  MayRead WhoMayReadMetrics() const;
  void CreateDashboard();
  absl::Status OpenMonitoring();

  // replica_server.cc: shutdown.
  bool HandOver();
  void Withdraw();

  // In construction order. Each uses only earlier members, except that the transport reports broken
  // connections to the replica.
  const EmbeddedServiceOptions options;
  const std::function<void(const absl::Status&)> on_failure;
  const raft::ReplicaConfig raft_config = RaftConfigOf(options);
  bool has_started = false;
  bool has_stopped = false;
  std::atomic<bool> failed{false};
  scheduler::PlacementStateMachine state_machine{{.cache_bytes = options.scheduler_cache_bytes}};
  scheduler::PlacementPlanner planner;
  std::unique_ptr<PeerTransport> transport;
  std::optional<PeerFlagTransport> flag_transport;
  std::atomic<raft::Replica*> running_replica{nullptr};
  std::unique_ptr<raft::ReplicaOnDisk> on_disk;
  std::unique_ptr<Access> access;                  // null without TLS
  std::unique_ptr<ServerCredentials> credentials;  // likewise
  CertificatesInUse certificates;                  // as last observed
  std::unique_ptr<AuditLog> audit_log;
  std::optional<SelfCheck> self_check;
  std::optional<Admission> admission;
  std::optional<Forwarder> forwarder;
  std::optional<PlacementService> placement_service;
  std::optional<ClusterService> cluster_service;
  std::optional<MembershipService> membership_service;
  std::optional<BackupService> backup_service;
  std::optional<PeerService> peer_service;
  std::optional<Auditor> auditor;
  std::optional<LifecycleServices> lifecycle;
  std::unique_ptr<GrpcServer> server;
  std::shared_ptr<LocalChannel> local_channel;
  std::unique_ptr<GrpcServer> raft_server;                 // only with a separate Raft address
  std::chrono::steady_clock::time_point next_transfer_at;  // only used by self_checker
  std::optional<RepeatingThread> self_checker;
  raft::LogIndex probed_at;  // only used by disk_prober
  std::optional<RepeatingThread> disk_prober;
  raft::ReplicaStatus logged_status;  // only used by status_poller
  std::optional<RepeatingThread> status_poller;
  std::optional<dashboard::Dashboard> site;  // only with an HTTP port
  UnreachableLeader unreachable_leader;      // only used by watch
  std::optional<StateWatch> watch;
  std::unique_ptr<MonitoringPort> monitoring;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_REPLICA_PARTS_H_
