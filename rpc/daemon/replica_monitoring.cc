// How a ReplicaServer checks itself, and reports its health and metrics.
#include <glog/logging.h>

#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/storage/descriptor_shortage.h"
#include "raft/storage/posix_file.h"
#include "raft/storage/wal_options.h"
#include "rpc/client/state_differences.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/replica_parts.h"
#include "rpc/daemon/status_changes.h"
#include "rpc/monitoring/health.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"

namespace blixard::rpc {
namespace {

// Two of these must fit into the bound of guarantee 8.
constexpr auto kDiskProbeInterval = std::chrono::seconds(5);

// What is wrong in memory alone is read anew at the next start; what is on the disk comes again.
absl::Status WrongState(const StateDifference& difference, const std::string& data_directory) {
  return absl::DataLossError(absl::StrCat(
      "state divergence: ", ToString(difference),
      ". Restart the replica once; if it stops again, move ", data_directory,
      " aside and replace the replica (see \"Replace a failed replica\" in the runbook)"));
}

}  // namespace

void ReplicaServer::Parts::StartChecks() {
  const auto find_address = [this](raft::ReplicaId id) { return transport->AddressOf(id); };
  const absl::Status starting = absl::UnavailableError("the replica is starting");
  ReportHealth({.runs = absl::OkStatus(), .reads = starting, .writes = starting});
  self_checker.emplace(SelfCheck::kPollInterval, [this] { CheckSelf(); });
  disk_prober.emplace(kDiskProbeInterval,
                      self_check->watchdog().Watch("the disk probe", [this] { ProbeDisk(); }));
  status_poller.emplace(
      std::chrono::seconds(1),
      self_check->watchdog().Watch("the status poller", [this] { PollStatus(); }));
  CreateDashboard();
  watch.emplace(
      [this](v1::ReplicaStatus& status) {
        cluster_service->Describe(on_disk->replica().Status(), &status);
      },
      find_address,
      [this](const StateDifference& difference) {
        Fail(WrongState(difference, options.data_directory));
      },
      options.tls.ToPeers(),
      [this](const v1::ReplicaStatus& self, const auto& peers, bool missed_leader) {
        CheckLeader(self, peers, missed_leader);
        lifecycle->Observe(self, peers);
        if (site.has_value()) site->Observe(self, peers);
      });
}

// Raft's status, with the stalls of controllers.
raft::ReplicaStatus ReplicaServer::Parts::Status() {
  raft::ReplicaStatus status = on_disk->replica().Status();
  if (status.stall.empty()) status.stall = self_check->watchdog().FindStall();
  return status;
}

// Never logs or reads a file, so that it still runs when one of those hangs.
void ReplicaServer::Parts::CheckSelf() {
  raft::Replica& replica = on_disk->replica();
  const auto now = std::chrono::steady_clock::now();
  self_check->Poll(replica.leader(), now);
  const std::string stall = self_check->watchdog().FindStall();
  if (stall.empty()) return;
  const absl::Status stalled = absl::UnavailableError(stall);
  ReportHealth({.runs = stalled, .reads = stalled, .writes = stalled});  // PollStatus may hang
  if (replica.leader() != options.id || now < next_transfer_at) return;
  // Not more often, because the other replicas may be stalled too.
  next_transfer_at = now + std::chrono::seconds(options.stall_timeout_s);
  replica.Request({.kind = raft::ReplicaRequest::Kind::kTransfer});
}

// An idle replica writes no log, so it would count toward the failure tolerance on a broken disk.
// As for the log, an error stops the replica, but a shortage of space or descriptors does not.
void ReplicaServer::Parts::ProbeDisk() {
  const raft::LogIndex applied = state_machine.applied_index();
  if (std::exchange(probed_at, applied) != applied || on_disk->replica().Status().space.low())
    return;
  const auto file =
      raft::PosixFileSystem().Open(options.data_directory + "/wal/PROBE", raft::OpenMode::kCreate);
  const absl::Status written = file.ok() ? (*file)->WriteSynced(0, "probe\n") : file.status();
  if (written.ok() || absl::IsResourceExhausted(written) || raft::IsDescriptorShortage(written))
    return;
  Fail(written);
}

// Raft itself replaces a leader that has only one address.
void ReplicaServer::Parts::CheckLeader(const v1::ReplicaStatus& self,
                                       const std::vector<v1::ReplicaStatus>& peers,
                                       bool missed_leader) {
  const raft::ReplicaId leader{self.leader_id()};
  const raft::ReplicaId successor = unreachable_leader.Observe(
      self, peers, missed_leader && options.raft_addresses.contains(leader),
      std::chrono::steady_clock::now());
  cluster_service->set_unreachable_leader_term(unreachable_leader.reported_term());
  if (successor == raft::kNoReplica || on_disk->replica().leader() != leader) return;
  LOG(WARNING) << "a majority cannot reach the leader, replica " << self.leader_id() << ", at "
               << self.leader_address() << "; transferring leadership to replica "
               << static_cast<uint64_t>(successor);
  on_disk->replica().Request({.kind = raft::ReplicaRequest::Kind::kTransfer, .to = successor});
}

// Answers grpc.health.v1.Health. Health::runs is asked for with an empty name or a full service
// name. "connections" is served unless the server is overloaded. Thread-safe.
void ReplicaServer::Parts::ReportHealth(const Health& health) {
  server->SetServing("", health.runs.ok());
  for (const std::string& name : server->ServiceNames()) server->SetServing(name, health.runs.ok());
  server->SetServing("reads", health.reads.ok());
  server->SetServing("writes", health.writes.ok());
  server->SetServing("connections", admission->load().Sample().overload.ok());
}

void ReplicaServer::Parts::LogChanges(raft::ReplicaStatus now) {
  const auto find_address = [this](raft::ReplicaId id) { return transport->AddressOf(id); };
  for (const StatusChange& change : FindStatusChanges(logged_status, now, find_address)) {
    const std::string line =
        absl::StrCat("replica ", static_cast<uint64_t>(now.node.id), ": ", change.text);
    LOG_IF(WARNING, change.is_bad) << line;
    LOG_IF(INFO, !change.is_bad) << line;
  }
  logged_status = std::move(now);
}

void ReplicaServer::Parts::PollStatus() {
  raft::ReplicaStatus status = Status();
  self_check->ObservePeers(status.node, std::chrono::steady_clock::now());
  ReportHealth(HealthOf(status, self_check->Results().read, state_machine.Summary()));
  LogChanges(std::move(status));
  self_check->ObserveFiles(ReloadCredentials(options.tls, FileWatch::Reload::kIfDue));
  ObserveCertificates();
}

void ReplicaServer::Parts::ObserveCertificates() {
  if (credentials == nullptr) return;
  CertificatesInUse now = credentials->InUse();
  if (now == certificates) return;
  self_check->ObserveCertificates(
      ListExpiries(now.chain, now.authorities + "\n" + now.peer_authorities));
  certificates = std::move(now);
}

Reading ReplicaServer::Parts::Read() {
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
  reading.log_bytes = (reading.replica.storage.segments * raft::WalOptions().segment_bytes) +
                      reading.replica.kept_log_bytes;
  for (size_t stage = 0; stage < raft::kStages; ++stage) {
    reading.latencies[stage] = replica.Latencies(static_cast<raft::Stage>(stage));
  }
  return reading;
}

// Who may read what a replica tells may read its figures.
MayRead ReplicaServer::Parts::WhoMayReadMetrics() const {
  if (access == nullptr) return {};
  return [this](const std::vector<std::string>& certificate_uris, absl::string_view token) {
    const absl::StatusOr<CallerView> caller = access->Identify(certificate_uris, token);
    if (!caller.ok()) return caller.status();
    const bool may_read = caller->role == Role::kViewer || caller->role == Role::kOperator;
    return may_read ? absl::OkStatus() : absl::PermissionDeniedError(NameOf(caller->role));
  };
}

void ReplicaServer::Parts::CreateDashboard() {
  if (options.http.empty()) return;
  const bool relies_on_loopback =
      options.tls.mode == TlsMode::kOff && IsOnLoopbackOnly(options.http);
  site.emplace(state_machine, lifecycle->problems(),
               dashboard::DashboardOptions{.replica = options.id,
                                           .rejects_host_names = relies_on_loopback,
                                           .balancer = &lifecycle->balancer()});
}

absl::Status ReplicaServer::Parts::OpenMonitoring() {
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

}  // namespace blixard::rpc
