#include "rpc/daemon/replica_server.h"

#include <glog/logging.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/node_status.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/posix_file.h"
#include "raft/storage/wal_options.h"
#include "rpc/client/local_client.h"
#include "rpc/client/run_callback.h"
#include "rpc/client/state_differences.h"
#include "rpc/daemon/health_report.h"
#include "rpc/daemon/option_rules.h"
#include "rpc/daemon/peer_flag_transport.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/state_watch.h"
#include "rpc/daemon/status_log.h"
#include "rpc/dashboard/dashboard.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/monitoring_port.h"
#include "rpc/monitoring/reading.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"
#include "rpc/net/server_credentials.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/operations/lifecycle_services.h"
#include "rpc/server/call_context.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/request_head.h"
#include "rpc/service/access.h"
#include "rpc/service/access_tokens.h"
#include "rpc/service/admission.h"
#include "rpc/service/audit_log.h"
#include "rpc/service/auditor.h"
#include "rpc/service/backup_service.h"
#include "rpc/service/cluster_service.h"
#include "rpc/service/forwarded_call.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/membership_service.h"
#include "rpc/service/placement_service.h"
#include "rpc/service/self_check.h"
#include "rpc/transport/message_intake.h"
#include "rpc/transport/peer_addresses.h"
#include "rpc/transport/peer_service.h"
#include "rpc/transport/peer_transport.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {
namespace {

constexpr auto kShutdownGrace = std::chrono::milliseconds(500);
// Between the two GOAWAY frames: a round trip, and the calls that are in flight.
constexpr auto kDrainTime = std::chrono::milliseconds(250);
constexpr auto kFailurePollInterval = std::chrono::milliseconds(20);
constexpr size_t kMaxRaftConnections = 256;  // one per peer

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

absl::Status MakeDataDirectory(const std::string& path) {
  raft::PosixFileSystem files;
  const absl::Status made = raft::MakeDirectories(files, path);
  if (made.ok()) return made;
  return absl::InvalidArgumentError(
      absl::StrCat("cannot create --data-dir ", path, ": ", made.message()));
}

// An operator, also to the leader that a call is forwarded to.
CallOrigin LocalOrigin(const EmbeddedServiceOptions& options) {
  const std::string name = absl::StrCat("in-process/", static_cast<uint64_t>(options.id));
  return {.address = name,
          .host = name,
          .is_secured = options.tls.ToPeers().IsSet(),
          .certificate = {.name = name, .uris = {"blixard:operator"}},
          .is_local = true};
}

bool IsWrite(const RequestHead& head) {
  return IsAudited(head.path()) && !absl::StartsWith(head.path(), "/blixard.v1.Backup/");
}

// As the log says: a cluster may have grown since the options were written.
bool HasOtherVoters(const raft::NodeStatus& node) {
  const auto& voters = node.configuration.voters;
  return std::any_of(voters.begin(), voters.end(),
                     [&](raft::ReplicaId id) { return id != node.id; });
}

// What is wrong in memory alone is read anew at the next start; what is on the disk comes again.
absl::Status WrongState(const StateDifference& difference, const std::string& data_directory) {
  return absl::DataLossError(absl::StrCat(
      "state divergence: ", ToString(difference),
      ". Restart the replica once; if it stops again, move ", data_directory,
      " aside and replace the replica (see \"Replace a failed replica\" in the runbook)"));
}

}  // namespace

// In the order in which they are built; each uses only what stands above it, but for the transport,
// which tells the replica of broken connections.
struct ReplicaServer::Parts {
  Parts(const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure)
      : options(options), on_failure(std::move(on_failure)) {}

  void Fail(const absl::Status& failure) {
    if (failed.exchange(true) || !on_failure) return;
    RunCallback("on_failure", [&] { on_failure(failure); }).IgnoreError();
  }

  grpc::Status Admit(CallContext& call) {
    grpc::Status admitted = admission->Admit(call);
    if (admitted.ok()) return admitted;
    if (admitted.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED && IsWrite(call.head()) &&
        absl::StartsWith(call.head().path(), "/blixard.v1.Placement/")) {
      placement_service->calls().counts().CountRefusal(ChangeRefusal::kClientLimit);
    }
    if (auditor.has_value()) auditor->RecordDenied(call.origin(), call.head(), admitted);
    return admitted;
  }

  GrpcServerOptions ServerOptions(const std::string& listen) {
    GrpcServerOptions server_options = {
        .listen = listen,
        .port = options.reuse_port ? TcpSocket::Port::kShared : TcpSocket::Port::kOwn,
        .max_connections = options.max_connections,
        .reserved = ReservedSlots::ForDescriptorLimit(),
        .tls = options.tls,
        .hooks = {.classify = std::bind_front(&Admission::Classify, &*admission),
                  .admit = [this](CallContext& call) { return Admit(call); },
                  .is_write = IsWrite,
                  .before_requests =
                      [this] {
                        on_disk->replica().Gather();
                        forwarder->Gather();
                      },
                  .after_requests =
                      [this] {
                        forwarder->Flush();
                        on_disk->replica().CarryOut();
                      }},
        .load = &admission->load()};
    if (access != nullptr) {
      server_options.accepts_expired_agents = true;
      server_options.hooks.check_access = [this](const CallOrigin& origin,
                                                 const RequestHead& head) {
        grpc::Status allowed =
            access->Check(head.path(), origin.certificate, head.Find("authorization"));
        if (allowed.ok()) return allowed;
        if (auditor.has_value()) auditor->RecordDenied(origin, head, allowed);
        return admission->Deny(origin, head, allowed);
      };
      server_options.hooks.recheck_access = [this](const CallContext& call) {
        return admission->Recheck(call);
      };
    }
    if (auditor.has_value()) {
      server_options.hooks.make_observer = [this](CallContext& call) {
        return auditor->Observe(call);
      };
    }
    return server_options;
  }

  // Shares no thread, connection slot or memory budget with the clients' server.
  absl::Status OpenRaftListener() {
    if (options.raft_listen.empty()) return absl::OkStatus();
    const std::string listen = WhereToListen(options.raft_listen, options.raft_addresses);
    LOG_IF(WARNING, options.tls.mode != TlsMode::kOnly && !IsOnLoopbackOnly(listen))
        << "the listener at " << listen << " allows unauthenticated Raft messages; see --tls";
    GrpcServerOptions server_options = ServerOptions(listen);
    server_options.max_connections = kMaxRaftConnections;
    server_options.tls.tokens.clear();  // every caller needs a certificate
    server_options.load = nullptr;      // no agent is turned away here
    server_options.accepts_expired_agents = false;
    auto started = GrpcServer::Start(server_options, {peer_service->Methods()});
    if (!started.ok()) return started.status();
    raft_server = *std::move(started);
    LOG(INFO) << "listening for Raft traffic on " << listen;
    return absl::OkStatus();
  }

  absl::Status SetUpAccess() {
    if (options.tls.mode != TlsMode::kOff) {
      auto loaded = ServerCredentials::Open(options.tls);
      if (!loaded.ok()) return loaded.status();
      credentials = *std::move(loaded);
      std::unique_ptr<AccessTokens> tokens;
      if (!options.tls.tokens.empty()) {
        absl::StatusOr<std::unique_ptr<AccessTokens>> opened =
            AccessTokens::Open(options.tls.tokens);
        if (!opened.ok()) return opened.status();
        tokens = *std::move(opened);
      }
      access = std::make_unique<Access>(options.tls.peer_authority, std::move(tokens));
    }
    admission.emplace(access.get(), ClientLimitOf(options));
    if (audit_log == nullptr) return absl::OkStatus();
    auditor.emplace(
        *audit_log, static_cast<uint64_t>(options.id),
        [this] { return state_machine.applied_index().value; }, access.get());
    return absl::OkStatus();
  }

  // Who may read what a replica tells may read its figures.
  MayRead WhoMayReadMetrics() const {
    if (access == nullptr) return {};
    return [this](const std::vector<std::string>& certificate_uris, absl::string_view token) {
      const absl::StatusOr<CallerView> caller = access->Identify(certificate_uris, token);
      if (!caller.ok()) return caller.status();
      const bool may_read = caller->role == Role::kViewer || caller->role == Role::kOperator;
      return may_read ? absl::OkStatus() : absl::PermissionDeniedError(NameOf(caller->role));
    };
  }

  // Raft's status, with the stalls of controllers.
  raft::ReplicaStatus Status() {
    raft::ReplicaStatus status = on_disk->replica().Status();
    if (status.stall.empty()) status.stall = self_check->watchdog().FindStall();
    return status;
  }

  // Never logs or reads a file, so that it still runs when one of those hangs.
  void CheckSelf() {
    raft::Replica& replica = on_disk->replica();
    const auto now = std::chrono::steady_clock::now();
    self_check->Poll(replica.leader(), now);
    const std::string stall = self_check->watchdog().FindStall();
    if (stall.empty()) return;
    const absl::Status stalled = absl::UnavailableError(stall);
    health->Update({.runs = stalled, .reads = stalled, .writes = stalled});  // PollStatus may hang
    if (replica.leader() != options.id || now < next_transfer_at) return;
    // Not more often, because the other replicas may be stalled too.
    next_transfer_at = now + std::chrono::seconds(options.stall_timeout_s);
    replica.Request({.kind = raft::ReplicaRequest::Kind::kTransfer});
  }

  void PollStatus() {
    raft::ReplicaStatus status = Status();
    self_check->ObservePeers(status.node, std::chrono::steady_clock::now());
    health->Update(HealthOf(status, self_check->Results().read));
    log->Update(std::move(status));
    self_check->ObserveFiles(ReloadCredentials(options.tls, FileWatch::Reload::kIfDue));
    ObserveCertificates();
  }

  void ObserveCertificates() {
    if (credentials == nullptr) return;
    CertificatesInUse now = credentials->InUse();
    if (now == certificates) return;
    self_check->ObserveCertificates(
        ListExpiries(now.chain, now.authorities + "\n" + now.peer_authorities));
    certificates = std::move(now);
  }

  // Returns false if this replica may still lead.
  bool HandOver() {
    if (options.hand_over_ms == 0) return false;
    raft::Replica& replica = on_disk->replica();
    if (replica.HandOver(absl::Milliseconds(options.hand_over_ms))) return true;
    LOG_IF(WARNING, HasOtherVoters(replica.Status().node))
        << "leadership transfer failed; shutting down as the leader";
    return false;
  }

  // Moves the clients and the leadership elsewhere, while the replica still serves.
  void Withdraw() {
    self_check->BeginStop();
    server->StopServing();
    if (monitoring != nullptr) monitoring->BeginStop();
    const std::chrono::milliseconds delay(options.shutdown_delay_ms);
    const auto delay_end = std::chrono::steady_clock::now() + delay;
    const bool has_handed_over = HandOver();
    if (delay.count() == 0 || !has_started) return;
    while (!failed.load() && std::chrono::steady_clock::now() < delay_end)
      std::this_thread::sleep_for(kFailurePollInterval);
    if (failed.load()) return;        // its state may be wrong
    if (has_handed_over) HandOver();  // it may have been elected meanwhile
    server->Drain();
    std::this_thread::sleep_for(std::min(delay, kDrainTime));
  }

  Reading Read() {
    raft::Replica& replica = on_disk->replica();
    Reading reading = {.replica = Status(),
                       .state = state_machine.Summary(),
                       .changes = &placement_service->change_counts()};
    reading.operations = lifecycle->Count();
    reading.server = admission->load().Sample();
    reading.checks = self_check->Results();
    reading.calls = server->CountCalls();
    reading.forwarding = forwarder->Count();
    reading.dropped_log_lines = DroppedLogLines();
    reading.log_bytes = reading.replica.storage.segments * raft::WalOptions().segment_bytes;
    for (size_t stage = 0; stage < raft::kStages; ++stage) {
      reading.latencies[stage] = replica.Latencies(static_cast<raft::Stage>(stage));
    }
    return reading;
  }

  void CreateDashboard() {
    if (options.http.empty()) return;
    const bool relies_on_loopback =
        options.tls.mode == TlsMode::kOff && IsOnLoopbackOnly(options.http);
    site.emplace(state_machine, lifecycle->problems(),
                 dashboard::DashboardOptions{.replica = options.id,
                                             .rejects_host_names = relies_on_loopback,
                                             .balancer = &lifecycle->balancer()});
  }

  absl::Status OpenMonitoring() {
    if (options.http.empty()) return absl::OkStatus();
    const bool has_tls = options.tls.mode != TlsMode::kOff;
    absl::StatusOr<std::unique_ptr<MonitoringPort>> opened = MonitoringPort::Open(
        {.listen = options.http,
         .port = options.reuse_port ? TcpSocket::Port::kShared : TcpSocket::Port::kOwn,
         .tls = options.tls.files},
        {.port = ParseHostPort(options.listen)->port,
         .snapshots = options.data_directory + "/snapshots"},
        WhoMayReadMetrics(), [this] { return Read(); }, *site);
    if (!opened.ok()) return opened.status();
    monitoring = *std::move(opened);
    LOG(INFO) << "dashboard, health and metrics at " << (has_tls ? "https://" : "http://")
              << options.http;
    return absl::OkStatus();
  }

  const EmbeddedServiceOptions options;
  const std::function<void(const absl::Status&)> on_failure;
  const raft::ReplicaConfig raft_config = RaftConfigOf(options);
  // The log's buffers are reused after a snapshot. Each is up to twice as large as its entry.
  const memory::BufferReserve log_buffers{
      memory::BufferPool::Default(),
      2 * (raft_config.snapshot_bytes + raft_config.max_retained_bytes)};
  bool has_started = false;
  bool has_stopped = false;
  std::atomic<bool> failed{false};
  scheduler::PlacementStateMachine state_machine{{.cache_bytes = options.scheduler_cache_bytes}};
  scheduler::PlacementPlanner planner{state_machine, PlannerOptionsOf(options)};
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
  std::optional<HealthReport> health;
  std::optional<RepeatingThread> self_checker;
  std::optional<StatusLog> log;
  std::optional<RepeatingThread> status_poller;  // updates health and log
  std::optional<dashboard::Dashboard> site;      // only with an HTTP port
  std::optional<StateWatch> watch;
  std::unique_ptr<MonitoringPort> monitoring;
};

absl::StatusOr<std::unique_ptr<ReplicaServer>> ReplicaServer::Start(
    const EmbeddedServiceOptions& given, std::function<void(const absl::Status&)> on_failure,
    raft::LeadershipListener* leadership) {
  const EmbeddedServiceOptions options = WithAddresses(given);
  if (absl::Status made = MakeDataDirectory(options.data_directory); !made.ok()) return made;
  auto parts = std::make_unique<Parts>(options, std::move(on_failure));
  Parts* const all = parts.get();
  if (!options.audit_log.empty()) {
    absl::StatusOr<std::unique_ptr<AuditLog>> audit_log = AuditLog::Open(options.audit_log);
    if (!audit_log.ok()) return audit_log.status();
    parts->audit_log = *std::move(audit_log);
  }
  if (absl::Status ready = parts->SetUpAccess(); !ready.ok()) return ready;
  parts->transport = std::make_unique<PeerTransport>(
      options.cluster, options.id, options.peers,
      [all](raft::ReplicaId peer) {
        raft::Replica* const running = all->running_replica.load(std::memory_order_acquire);
        if (running != nullptr) running->ReportUnreachable(peer);
      },
      options.tls, options.raft_addresses);
  raft::Transport& transport = parts->flag_transport.emplace(
      *parts->transport, options.peers,
      options.force_peer_addresses ? AddressPrecedence::kFlags : AddressPrecedence::kLog);
  absl::StatusOr<std::unique_ptr<raft::ReplicaOnDisk>> on_disk = raft::ReplicaOnDisk::Start(
      parts->raft_config,
      {.directory = options.data_directory, .reserve_bytes = options.disk_reserve_mib * kMib},
      {.transport = transport,
       .state_machine = parts->state_machine,
       .planner = &parts->planner,
       .leadership = leadership},
      [all](const absl::Status& failure) { all->Fail(failure); });
  if (!on_disk.ok()) return on_disk.status();
  parts->on_disk = *std::move(on_disk);
  raft::Replica& replica = parts->on_disk->replica();
  parts->running_replica.store(&replica, std::memory_order_release);
  auto server = std::unique_ptr<ReplicaServer>(new ReplicaServer(std::move(parts)));

  const std::string listen = WhereToListen(options.listen, options.peers);
  const bool is_open = options.tls.mode != TlsMode::kOnly && !IsOnLoopbackOnly(listen);
  LOG_IF(WARNING, is_open) << "the listener at " << listen
                           << " allows unauthenticated read and write access; see --tls";
  all->self_check.emplace(
      std::bind_front(&raft::Replica::Read, &replica),
      SelfCheck::Options{.timeout = WatchTimeout(all->raft_config),
                         .stall_timeout = std::chrono::seconds(options.stall_timeout_s),
                         .audit_log = all->audit_log.get()});
  all->ObserveCertificates();
  const auto find_address = [all](raft::ReplicaId id) { return all->transport->AddressOf(id); };
  all->forwarder.emplace(ForwarderOptions{.cluster = options.cluster,
                                          .self = options.id,
                                          .is_enabled = !options.no_forwarding,
                                          .tls = options.tls.ToPeers(),
                                          .leader = [&replica] { return replica.leader(); },
                                          .find_address = find_address});
  const auto find_leader = [all] { return all->forwarder->FindLeader(); };
  all->placement_service.emplace(replica, all->planner, *all->admission, *all->forwarder,
                                 WatchTimeout(all->raft_config));
  all->cluster_service.emplace(
      replica, all->state_machine, find_leader, raft::WalOptions().segment_bytes, is_open,
      *all->admission, [all] { return all->transport->ConnectionErrors(); }, &*all->self_check);
  all->membership_service.emplace(replica, *all->forwarder, find_address, *all->admission,
                                  &*all->self_check);
  all->backup_service.emplace(replica, all->state_machine, *all->admission);
  all->peer_service.emplace(
      options.cluster, options.id, replica,
      [all](raft::ReplicaId peer, absl::string_view address) {
        all->transport->Learn(peer, address);
      },
      MessageIntake::Thread::kLent);
  all->lifecycle.emplace(ServiceParts{replica, all->planner, *all->admission, *all->forwarder,
                                      all->placement_service->calls()});
  absl::StatusOr<std::unique_ptr<GrpcServer>> listening =
      GrpcServer::Start(all->ServerOptions(listen),
                        {all->placement_service->Methods(), all->cluster_service->Methods(),
                         all->membership_service->Methods(), all->backup_service->Methods(),
                         all->lifecycle->OperationMethods(), all->lifecycle->NodeMethods(),
                         all->lifecycle->RelayMethods(), all->peer_service->Methods(),
                         ForwardingMethods(options.cluster, options.id)});
  if (!listening.ok()) return listening.status();
  all->server = *std::move(listening);
  all->local_channel = all->server->OpenLocalChannel(LocalOrigin(options));
  if (absl::Status opened = all->OpenRaftListener(); !opened.ok()) return opened;
  all->lifecycle->StartControllers(
      {.fence = FenceOf(options), .maintenance = MaintenanceOf(options)},
      all->auditor ? &*all->auditor : nullptr, all->self_check->watchdog());
  all->health.emplace(*all->server, all->admission->load());
  all->log.emplace(find_address);
  all->self_checker.emplace(SelfCheck::kPollInterval, [all] { all->CheckSelf(); });
  all->status_poller.emplace(
      std::chrono::seconds(1),
      all->self_check->watchdog().Watch("the status poller", [all] { all->PollStatus(); }));
  all->CreateDashboard();
  all->watch.emplace(
      [all, &replica](v1::ReplicaStatus& status) {
        all->cluster_service->Describe(replica.Status(), &status);
      },
      [all](raft::ReplicaId id) { return all->transport->AddressOf(id); },
      [all](const StateDifference& difference) {
        all->Fail(WrongState(difference, all->options.data_directory));
      },
      options.tls.ToPeers(),
      [all](const v1::ReplicaStatus& self, const auto& peers) {
        all->lifecycle->Observe(self, peers);
        if (all->site.has_value()) all->site->Observe(self, peers);
      });
  if (absl::Status opened = all->OpenMonitoring(); !opened.ok()) return opened;
  all->has_started = true;
  return server;
}

ReplicaServer::ReplicaServer(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

ReplicaServer::~ReplicaServer() { Stop(); }

void ReplicaServer::Stop() {
  if (std::exchange(parts_->has_stopped, true)) return;
  if (parts_->server != nullptr) parts_->Withdraw();
  parts_->watch.reset();
  parts_->status_poller.reset();
  parts_->self_checker.reset();
  parts_->monitoring.reset();
  // The replica ends the open calls, so that the server has nothing left to wait for.
  parts_->on_disk->replica().Stop();
  // The controllers wait for `fence` and `maintain`, whose calls would retry until they time out.
  if (parts_->server != nullptr) parts_->server->CloseLocalChannel();
  if (parts_->lifecycle.has_value()) parts_->lifecycle->StopControllers();
  if (parts_->placement_service.has_value()) parts_->placement_service->EndWatches();
  parts_->raft_server.reset();
  if (parts_->server != nullptr) {
    parts_->server->Stop(kShutdownGrace);
    parts_->server.reset();
  }
  parts_->transport.reset();  // its callbacks use the replica
}

void ReplicaServer::Change(const ClientLimit& limit) { parts_->admission->Change(limit); }

bool ReplicaServer::IsLive() { return !parts_->failed.load() && parts_->Status().stall.empty(); }

raft::ReplicaId ReplicaServer::leader() const { return parts_->on_disk->replica().leader(); }

std::unique_ptr<PlacementClient> ReplicaServer::NewClient(const ClientOptions& options) const {
  return internal::LocalClient::Create(parts_->local_channel, options);
}

void ReplicaServer::RefreshPlugins() { parts_->planner.RefreshPlugins(); }

const scheduler::PlacementStateMachine& ReplicaServer::state() const {
  return parts_->state_machine;
}

ForwardingCounts ReplicaServer::CountForwarded() const { return parts_->forwarder->Count(); }

raft::LogIndex ReplicaServer::applied_index() const {
  return parts_->state_machine.applied_index();
}

}  // namespace blixard::rpc
