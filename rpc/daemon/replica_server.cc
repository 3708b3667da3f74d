#include "rpc/daemon/replica_server.h"

#include <glog/logging.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/node_status.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/posix_file.h"
#include "rpc/client/local_client.h"
#include "rpc/daemon/replica_parts.h"
#include "rpc/net/listening.h"

namespace blixard::rpc {
namespace {

constexpr auto kShutdownGrace = std::chrono::milliseconds(500);
// Between the two GOAWAY frames: a round trip, and the calls that are in flight.
constexpr auto kDrainTime = std::chrono::milliseconds(250);
constexpr auto kFailurePollInterval = std::chrono::milliseconds(20);

absl::Status MakeDataDirectory(const std::string& path) {
  raft::PosixFileSystem files;
  const absl::Status made = raft::MakeDirectories(files, path);
  if (made.ok()) return made;
  return absl::InvalidArgumentError(
      absl::StrCat("cannot create --data-dir ", path, ": ", made.message()));
}

// As the log says: a cluster may have grown since the options were written.
bool HasOtherVoters(const raft::NodeStatus& node) {
  const auto& voters = node.configuration.voters;
  return std::any_of(voters.begin(), voters.end(),
                     [&](raft::ReplicaId id) { return id != node.id; });
}

}  // namespace

// Returns false if this replica may still lead.
bool ReplicaServer::Parts::HandOver() {
  if (options.hand_over_ms == 0) return false;
  raft::Replica& replica = on_disk->replica();
  if (replica.HandOver(absl::Milliseconds(options.hand_over_ms))) return true;
  LOG_IF(WARNING, HasOtherVoters(replica.Status().node))
      << "leadership transfer failed; shutting down as the leader";
  return false;
}

// Moves the clients and the leadership elsewhere, while the replica still serves.
void ReplicaServer::Parts::Withdraw() {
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
  if (absl::Status started = parts->StartReplica(leadership); !started.ok()) return started;
  auto server = std::unique_ptr<ReplicaServer>(new ReplicaServer(std::move(parts)));

  const std::string listen = WhereToListen(options.listen, options.peers);
  all->CreateServices(listen);
  if (absl::Status opened = all->OpenListeners(listen); !opened.ok()) return opened;
  all->lifecycle->StartControllers(
      {.fence = FenceOf(options), .maintenance = MaintenanceOf(options)},
      all->auditor ? &*all->auditor : nullptr, all->self_check->watchdog());
  all->StartChecks();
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
  parts_->disk_prober.reset();
  parts_->self_checker.reset();
  parts_->monitoring.reset();
  parts_->running_replica = nullptr;  // no call is held from now on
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
