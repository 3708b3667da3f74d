#include "rpc/transport/grpc_transport.h"

#include <chrono>
#include <shared_mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/net/listening.h"
#include "rpc/net/replica_verifier.h"
#include "rpc/server/grpc_server.h"
#include "rpc/transport/peer_addresses.h"
#include "rpc/transport/peer_service.h"
#include "rpc/transport/peer_transport.h"

namespace blixard::rpc {
namespace {

// Between the callbacks of gRPC, which begin before there is a receiver, and the receiver.
class Gate : public raft::MessageReceiver {
 public:
  // Nobody is inside the earlier receiver once this has returned; null closes the gate.
  void Open(raft::MessageReceiver* receiver) {
    const std::lock_guard lock(mutex_);
    receiver_ = receiver;
  }

  absl::Status CheckAddress(const raft::Message& message) const override {
    const std::shared_lock lock(mutex_);
    return receiver_ == nullptr ? absl::OkStatus() : receiver_->CheckAddress(message);
  }
  void Receive(memory::Pooled<raft::Message> message) override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->Receive(std::move(message));
  }
  void Deliver(memory::Pooled<raft::Message> message) override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->Deliver(std::move(message));
  }
  void CarryOut() override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->CarryOut();
  }
  void ReceiveFrame(absl::string_view frame) override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->ReceiveFrame(frame);
  }
  void ReportDropped() override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->ReportDropped();
  }
  void ReportUnreachable(raft::ReplicaId peer) override {
    const std::shared_lock lock(mutex_);
    if (receiver_ != nullptr) receiver_->ReportUnreachable(peer);
  }

 private:
  mutable std::shared_mutex mutex_;
  raft::MessageReceiver* receiver_ = nullptr;  // guarded by mutex_
};

absl::Status ValidatePeerTls(const ServerTls& tls) {
  if (tls.tokens.empty() && tls.files.token.empty()) return tls.Validate();
  return absl::InvalidArgumentError("tls: tokens are not supported; peers need certificates");
}

// The handshake is not enough: it also accepts the clients' CA, and a peer's stream outlives the
// revocation or expiry of its certificate.
CallHooks RequireReplicaCertificates(const ServerTls& tls) {
  if (tls.mode == TlsMode::kOff) return {};
  const auto replicas = std::make_shared<ReplicaVerifier>(tls.peer_authority);
  const auto check = [replicas](const CallOrigin& origin) -> grpc::Status {
    absl::Status valid = origin.certificate.Recheck();
    if (valid.ok()) valid = replicas->Verify(origin.certificate);
    if (valid.ok()) return grpc::Status::OK;
    return {grpc::StatusCode::UNAUTHENTICATED, std::string(valid.message())};
  };
  return {.check_access = [check](const CallOrigin& from, const auto&) { return check(from); },
          .recheck_access = [check](const CallContext& call) { return check(call.origin()); }};
}

}  // namespace

// Each uses only what stands above it.
struct GrpcTransport::Parts {
  explicit Parts(const GrpcTransportOptions& options)
      : links(
            options.cluster, options.self, options.addresses,
            [this](raft::ReplicaId peer) { gate.ReportUnreachable(peer); }, options.tls),
        service(
            options.cluster, options.self, gate,
            [this](raft::ReplicaId peer, absl::string_view address) { links.Learn(peer, address); },
            MessageIntake::Thread::kLent) {}

  Gate gate;
  PeerTransport links;
  PeerService service;
  std::unique_ptr<GrpcServer> server;
};

absl::StatusOr<std::unique_ptr<GrpcTransport>> GrpcTransport::Listen(
    const GrpcTransportOptions& options) {
  const auto self = options.addresses.find(options.self);
  if (self == options.addresses.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("addresses: missing the address of this replica (",
                     static_cast<uint64_t>(options.self), ")"));
  }
  if (absl::Status valid = CheckPeers(options.self, options.addresses); !valid.ok()) return valid;
  if (absl::Status valid = ValidatePeerTls(options.tls); !valid.ok()) return valid;
  const std::string listen = WhereToListen(self->second, options.addresses);
  if (options.tls.mode == TlsMode::kOff && !options.trusted_network) {
    if (absl::Status safe = CheckPlaintextListener(listen); !safe.ok()) return safe;
  }
  auto parts = raft::ShortageAsStatus(
      absl::StrCat("transport of replica ", static_cast<uint64_t>(options.self)),
      [&]() -> absl::StatusOr<std::unique_ptr<Parts>> { return std::make_unique<Parts>(options); });
  if (!parts.ok()) return parts.status();
  absl::StatusOr<std::unique_ptr<GrpcServer>> server = GrpcServer::Start(
      {.listen = listen, .tls = options.tls, .hooks = RequireReplicaCertificates(options.tls)},
      {(*parts)->service.Methods()});
  if (!server.ok()) return server.status();
  (*parts)->server = *std::move(server);
  return std::unique_ptr<GrpcTransport>(new GrpcTransport(*std::move(parts)));
}

GrpcTransport::GrpcTransport(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

GrpcTransport::~GrpcTransport() { Stop(); }

void GrpcTransport::Serve(raft::MessageReceiver& receiver) { parts_->gate.Open(&receiver); }

// Streams of peers do not end by themselves. The gate closes last, so that a CarryOut follows every
// Deliver.
void GrpcTransport::Stop() {
  parts_->server->Stop(std::chrono::milliseconds(0));
  parts_->gate.Open(nullptr);
}

void GrpcTransport::Send(const raft::Message& message) { parts_->links.Send(message); }

void GrpcTransport::SendFrame(raft::ReplicaId to, absl::string_view frame) {
  parts_->links.SendFrame(to, frame);
}

void GrpcTransport::Flush() { parts_->links.Flush(); }

void GrpcTransport::SetMembers(const raft::Configuration& members) {
  parts_->links.SetMembers(members);
}

std::vector<raft::ReplicaId> GrpcTransport::ListConfiguredPeers() const {
  return parts_->links.ListConfiguredPeers();
}

absl::Status GrpcTransport::CheckMemberAddress(const raft::MemberAddress& member) const {
  return parts_->links.CheckMemberAddress(member);
}

raft::TransportCounters GrpcTransport::counters() const { return parts_->links.counters(); }

std::optional<raft::SnapshotBacklog> GrpcTransport::snapshot_backlog(raft::ReplicaId peer) const {
  return parts_->links.snapshot_backlog(peer);
}

raft::ForwardBacklog GrpcTransport::forward_backlog(raft::ReplicaId peer) const {
  return parts_->links.forward_backlog(peer);
}

size_t GrpcTransport::WaitingBytes(raft::ReplicaId peer) const {
  return parts_->links.WaitingBytes(peer);
}

}  // namespace blixard::rpc
