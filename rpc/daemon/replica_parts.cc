#include "rpc/daemon/replica_parts.h"

#include <glog/logging.h>

#include <utility>

#include "absl/time/clock.h"
#include "raft/storage/wal_options.h"
#include "rpc/client/run_callback.h"
#include "rpc/net/listening.h"
#include "rpc/transport/message_intake.h"

namespace blixard::rpc {
namespace {

// Long enough for a failover with a split vote, so that watches survive an ordinary election.
std::chrono::nanoseconds WatchTimeout(const raft::ReplicaConfig& config) {
  return absl::ToChronoNanoseconds(absl::Seconds(2) + 4 * config.election_ticks * config.tick);
}

// A plan that reached the stall timeout would depose every leader at which it is retried. The
// default limit, 2 s, also ends before the client's attempt timeout.
scheduler::PlannerOptions PlannerOptionsOf(const EmbeddedServiceOptions& options) {
  return {.clock = std::chrono::steady_clock::now,
          .scores = options.scores,
          .time_limit = absl::ToChronoNanoseconds(absl::Seconds(options.stall_timeout_s) / 5),
          .scheduler = {.cache_bytes = options.scheduler_cache_bytes},
          .plugins = options.plugins,
          .transitions = {.aborts = false},
          .unix_ms = [] { return absl::ToUnixMillis(absl::Now()); }};
}

}  // namespace

ReplicaServer::Parts::Parts(const EmbeddedServiceOptions& options,
                            std::function<void(const absl::Status&)> on_failure)
    : options(options),
      on_failure(std::move(on_failure)),
      planner(state_machine, PlannerOptionsOf(options)) {}

void ReplicaServer::Parts::Fail(const absl::Status& failure) {
  if (failed.exchange(true) || !on_failure) return;
  RunCallback("on_failure", [&] { on_failure(failure); }).IgnoreError();
}

absl::Status ReplicaServer::Parts::StartReplica(raft::LeadershipListener* leadership) {
  transport = std::make_unique<PeerTransport>(
      options.cluster, options.id, options.peers,
      [this](raft::ReplicaId peer) {
        raft::Replica* const running = running_replica.load(std::memory_order_acquire);
        if (running != nullptr) running->ReportUnreachable(peer);
      },
      options.tls, options.raft_addresses);
  flag_transport.emplace(
      *transport, options.peers,
      options.force_peer_addresses ? AddressPrecedence::kFlags : AddressPrecedence::kLog);
  absl::StatusOr<std::unique_ptr<raft::ReplicaOnDisk>> started = raft::ReplicaOnDisk::Start(
      raft_config,
      {.directory = options.data_directory, .reserve_bytes = options.disk_reserve_mib * kMib},
      {.transport = *flag_transport,
       .state_machine = state_machine,
       .planner = &planner,
       .leadership = leadership},
      [this](const absl::Status& failure) { Fail(failure); });
  if (!started.ok()) return started.status();
  on_disk = *std::move(started);
  running_replica.store(&on_disk->replica(), std::memory_order_release);
  return absl::OkStatus();
}

void ReplicaServer::Parts::CreateServices(const std::string& listen) {
  raft::Replica& replica = on_disk->replica();
  const bool is_open = options.tls.mode != TlsMode::kOnly && !IsOnLoopbackOnly(listen);
  LOG_IF(WARNING, is_open) << "the listener at " << listen
                           << " allows unauthenticated read and write access; see --tls";
  self_check.emplace(
      std::bind_front(&raft::Replica::Read, &replica),
      SelfCheck::Options{.timeout = WatchTimeout(raft_config),
                         .stall_timeout = std::chrono::seconds(options.stall_timeout_s),
                         .audit_log = audit_log.get()});
  ObserveCertificates();
  const auto find_address = [this](raft::ReplicaId id) { return transport->AddressOf(id); };
  forwarder.emplace(
      ForwarderOptions{.cluster = options.cluster,
                       .self = options.id,
                       .is_enabled = !options.no_forwarding,
                       .tls = options.tls.ToPeers(),
                       .leader = [&replica] { return replica.leader(); },
                       .find_address = find_address,
                       .awaited_founders = [&replica] { return replica.awaited_founders(); }});
  const auto find_leader = [this] { return forwarder->FindLeader(); };
  placement_service.emplace(replica, planner, *admission, *forwarder, WatchTimeout(raft_config));
  cluster_service.emplace(
      replica, state_machine, find_leader, raft::WalOptions().segment_bytes, is_open, *admission,
      [this] { return transport->ConnectionErrors(); }, &*self_check);
  membership_service.emplace(replica, state_machine, *forwarder, find_address, *admission,
                             &*self_check);
  backup_service.emplace(replica, state_machine, *admission);
  peer_service.emplace(
      options.cluster, options.id, replica,
      [this](raft::ReplicaId peer, absl::string_view address) { transport->Learn(peer, address); },
      MessageIntake::Thread::kLent);
  lifecycle.emplace(ServiceParts{replica, planner, *admission, *forwarder,
                                 placement_service->calls(), *self_check});
}

}  // namespace blixard::rpc
