// The gRPC ports of a ReplicaServer, with their authorization, admission and audit hooks.
#include <glog/logging.h>

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/daemon/replica_parts.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/net/listening.h"
#include "rpc/service/access_tokens.h"
#include "rpc/service/forwarded_call.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxRaftConnections = 256;  // one per peer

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

}  // namespace

absl::Status ReplicaServer::Parts::SetUpAccess() {
  if (options.tls.mode != TlsMode::kOff) {
    auto loaded = ServerCredentials::Open(options.tls);
    if (!loaded.ok()) return loaded.status();
    credentials = *std::move(loaded);
    std::unique_ptr<AccessTokens> tokens;
    if (!options.tls.tokens.empty()) {
      absl::StatusOr<std::unique_ptr<AccessTokens>> opened = AccessTokens::Open(options.tls.tokens);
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

grpc::Status ReplicaServer::Parts::Admit(CallContext& call) {
  grpc::Status admitted = admission->Admit(call);
  if (admitted.ok() && options.no_tenant_disk_forget && !call.tenant.empty() &&
      call.head().path() == "/blixard.v1.Operations/ForgetDisks") {
    admitted = {grpc::StatusCode::PERMISSION_DENIED,
                "forgetting disks requires the role operator, unless the replicas have "
                "--tenant-disk-forget; release them, or ask an operator"};
  }
  if (admitted.ok()) return admitted;
  if (admitted.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED && IsWrite(call.head()) &&
      absl::StartsWith(call.head().path(), "/blixard.v1.Placement/")) {
    placement_service->calls().counts().CountRefusal(ChangeRefusal::kClientLimit);
  }
  if (auditor.has_value()) auditor->RecordDenied(call.origin(), call.head(), admitted);
  return admitted;
}

// Hides a change of leader from clients that do not track it. Only the first replica holds a call.
std::chrono::nanoseconds ReplicaServer::Parts::HoldLimit(const CallContext& call,
                                                         const grpc::Status& status) const {
  if (!IsNotExecuted(status) || !call.origin().forwarded_by.empty() ||
      !call.head().Find(kNoForwardHeader).empty() || failed || running_replica == nullptr)
    return {};
  return absl::ToChronoNanoseconds(raft_config.election_ticks * raft_config.tick);
}

GrpcServerOptions ReplicaServer::Parts::ServerOptions(const std::string& listen) {
  GrpcServerOptions server_options = {
      .listen = listen,
      .port = options.reuse_port ? TcpSocket::Port::kShared : TcpSocket::Port::kOwn,
      .max_connections = options.max_connections,
      .reserved = ReservedSlots::ForDescriptorLimit(),
      .tls = options.tls,
      .hooks = {.classify = std::bind_front(&Admission::Classify, &*admission),
                .admit = [this](CallContext& call) { return Admit(call); },
                .is_write = IsWrite,
                .hold_limit = std::bind_front(&Parts::HoldLimit, this),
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
    server_options.hooks.check_access = [this](const CallOrigin& origin, const RequestHead& head) {
      grpc::Status allowed =
          access->Check(head.path(), origin.certificate, head.Find("authorization"));
      if (allowed.ok()) return allowed;
      if (auditor.has_value()) auditor->RecordDenied(origin, head, allowed);
      admission->RecordExpiredAgent(origin, head);
      return allowed;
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

absl::Status ReplicaServer::Parts::OpenListeners(const std::string& listen) {
  absl::StatusOr<std::unique_ptr<GrpcServer>> listening = GrpcServer::Start(
      ServerOptions(listen),
      {placement_service->Methods(), cluster_service->Methods(), membership_service->Methods(),
       backup_service->Methods(), lifecycle->OperationMethods(), lifecycle->NodeMethods(),
       lifecycle->RelayMethods(), peer_service->Methods(),
       ForwardingMethods(options.cluster, options.id)});
  if (!listening.ok()) return listening.status();
  server = *std::move(listening);
  local_channel = server->OpenLocalChannel(LocalOrigin(options));
  return OpenRaftListener();
}

// Shares no thread, connection slot or memory budget with the clients' server.
absl::Status ReplicaServer::Parts::OpenRaftListener() {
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

}  // namespace blixard::rpc
