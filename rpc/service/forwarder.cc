#include "rpc/service/forwarder.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <future>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "rpc/net/deadline.h"
#include "rpc/net/replica_channel.h"
#include "rpc/service/forward_batcher.h"
#include "rpc/service/hop_status.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

using google::protobuf::Message;
using Clock = std::chrono::steady_clock;

constexpr auto kReconnectInterval = std::chrono::milliseconds(100);
// Enough for /etc/hosts. A server thread waits for it, once per leader.
constexpr absl::Duration kLookupPatience = absl::Milliseconds(10);

}  // namespace

struct Forwarder::Hop {
  ServerCall* call = nullptr;  // valid while the hop is in hops_
  v1::NotLeader leader;
  grpc::ClientContext context;
  int sweeps_after_leader_change = 0;
};

Forwarder::Forwarder(ForwarderOptions options)
    : options_(std::move(options)),
      batcher_(std::make_unique<ForwardBatcher>(options_.cluster, options_.tls, options_.leader)),
      sweeper_(kHopSweepInterval, [this] {
        CancelAbandonedHops();
        FollowCertificates();
      }) {}

Forwarder::~Forwarder() = default;

void Forwarder::Gather() { batcher_->Gather(); }

void Forwarder::Flush() { batcher_->Flush(); }

ForwardingCounts Forwarder::Count() const {
  return {.single_calls = single_calls_,
          .batched_calls = batcher_->calls(),
          .batches = batcher_->batches()};
}

bool Forwarder::MayForward(const CallContext& call) const {
  return (options_.is_enabled || call.origin().is_local) && call.origin().forwarded_by.empty() &&
         call.head().Find(kNoForwardHeader).empty() &&
         (!call.origin().is_secured || options_.tls.IsSet());
}

bool Forwarder::ShouldForward(const CallContext& call) const {
  const raft::ReplicaId leader = options_.leader();
  return leader != options_.self && leader != raft::kNoReplica && MayForward(call);
}

grpc::Status Forwarder::RefusalStatus(const CallContext& call) const {
  grpc::Status refusal = MayForward(call) ? NoLeaderStatus() : NotLeaderStatus(FindLeader());
  if (!options_.awaited_founders) return refusal;
  return WithAwaitedFounders(refusal, options_.awaited_founders());
}

v1::NotLeader Forwarder::FindLeader() const {
  v1::NotLeader found;
  const raft::ReplicaId leader = options_.leader();
  if (leader == raft::kNoReplica) return found;
  found.set_leader_id(static_cast<uint64_t>(leader));
  found.set_leader_address(options_.find_address(leader));
  return found;
}

absl::StatusOr<std::shared_ptr<grpc::Channel>> Forwarder::ChannelTo(
    const std::string& address, bool is_secured, std::shared_ptr<grpc::Channel>& replaced) {
  CachedChannel& cached = is_secured ? secured_ : plaintext_;
  if (cached.leader == nullptr || cached.leader->address() != address) {
    cached.leader = std::make_unique<ReplicaChannel>(address, Proxy::kNever,
                                                     is_secured ? options_.tls : TlsFiles());
  }
  // A failed channel rejects calls until its backoff ends, even if the leader is back.
  const bool is_broken = cached.is_stale || cached.leader->IsFailing();
  if (is_broken && Clock::now() - cached.created_at >= kReconnectInterval)
    cached.leader->Reconnect();
  absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = cached.leader->Get(kLookupPatience);
  if (!channel.ok() || *channel == cached.channel) return channel;
  replaced = std::exchange(cached.channel, *channel);
  cached.created_at = Clock::now();
  cached.is_stale = false;
  return channel;
}

grpc::Status Forwarder::CallLeader(const std::string& path, const Message& request,
                                   Message& response, std::chrono::nanoseconds timeout) {
  const std::string address = FindLeader().leader_address();
  if (address.empty()) return NoLeaderStatus();
  std::shared_ptr<grpc::Channel> replaced;
  std::unique_lock lock(mutex_);
  const auto channel = ChannelTo(address, options_.tls.IsSet(), replaced);
  lock.unlock();
  if (!channel.ok()) return NotExecutedStatus(channel.status().message());
  grpc::ClientContext context;
  context.set_deadline(DeadlineIn(timeout));
  const auto result = std::make_shared<std::promise<grpc::Status>>();
  std::future<grpc::Status> ended = result->get_future();
  grpc::TemplatedGenericStub<Message, Message>(*channel).UnaryCall(
      &context, path, {}, &request, &response,
      [result](const grpc::Status& status) { result->set_value(status); });
  grpc::Status status = ended.get();
  lock.lock();
  secured_.is_stale |= status.error_code() == grpc::StatusCode::PERMISSION_DENIED ||
                       status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
  return status;
}

void Forwarder::Forward(ServerCall& call, const Message& request, Message& response) {
  if (batcher_->TryForward(call, request, response)) return;
  batcher_->Connect(FindLeader(), call.context().origin());
  ForwardSingly(call, request, response, StreamPosition::kFirst);
}

void Forwarder::ForwardSingly(ServerCall& call, const Message& request, Message& response,
                              StreamPosition position) {
  const CallContext& client = call.context();
  const auto hop = std::make_shared<Hop>();
  hop->call = &call;
  hop->leader = FindLeader();
  const std::string& address = hop->leader.leader_address();
  if (address.empty()) return call.Finish(NoLeaderStatus());
  ++single_calls_;
  hop->context.AddMetadata(kForwardedHeader,
                           EncodeForwardedCall(client, options_.cluster,
                                               raft::ReplicaId{hop->leader.leader_id()}, position));
  if (client.deadline() != CallContext::kNoDeadline) {
    hop->context.set_deadline(DeadlineIn(client.deadline() - Clock::now()));
  }
  // gRPC joins its callback threads when the last channel that has used them is destroyed, which
  // must not happen in a callback. So the replaced channel lives until the new one has a call.
  std::shared_ptr<grpc::Channel> replaced;
  std::unique_lock lock(mutex_);
  const auto channel = ChannelTo(address, client.origin().is_secured, replaced);
  if (channel.ok()) hops_.emplace(hop.get(), hop);
  lock.unlock();
  if (!channel.ok()) return call.Finish(NotExecutedStatus(channel.status().message()));
  static const std::string& path = *new std::string(kForwardPath);
  grpc::TemplatedGenericStub<Message, Message>(*channel).UnaryCall(
      &hop->context, path, {}, &request, &response,
      [this, sent = hop.get()](const grpc::Status& status) { Complete(*sent, status); });
}

void Forwarder::Complete(Hop& hop, const grpc::Status& status) {
  ServerCall& call = *hop.call;
  grpc::Status result = ClientStatus(status, hop.leader, call.context());
  std::unique_lock lock(mutex_);
  if (IsHopRejected(status)) secured_.is_stale = true;
  std::shared_ptr<Hop> ended = std::move(hops_.extract(&hop).mapped());
  lock.unlock();
  ended.reset();
  call.Finish(std::move(result));  // last: the server may stop, and this object be destroyed
}

void Forwarder::FollowCertificates() {
  if (!tls_watch_.HasChanged()) return;
  batcher_->RetireSecuredStream();
  const std::lock_guard lock(mutex_);
  secured_.is_stale = true;
}

// Without this, a call to a frozen or partitioned leader would wait for the keepalive timeout.
void Forwarder::CancelAbandonedHops() {
  std::vector<std::shared_ptr<Hop>> abandoned;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [key, hop] : hops_) {
      const bool still_leads = raft::ReplicaId{hop->leader.leader_id()} == options_.leader();
      hop->sweeps_after_leader_change = still_leads ? 0 : hop->sweeps_after_leader_change + 1;
      if (hop->call->context().is_cancelled() ||
          hop->sweeps_after_leader_change >= kMaxSweepsAfterLeaderChange) {
        abandoned.push_back(hop);
      }
    }
  }
  for (const auto& hop : abandoned) hop->context.TryCancel();  // may run Complete inline
}

}  // namespace blixard::rpc
