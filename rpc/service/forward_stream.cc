#include "rpc/service/forward_stream.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "rpc/server/carrier_call.h"
#include "rpc/service/forwarded_call.h"
#include "rpc/service/hop_status.h"

namespace blixard::rpc {
namespace {

constexpr std::chrono::milliseconds kMaxStreamBackoff = std::chrono::seconds(10);
// No call overtakes another on the stream, and only one window of this size passes per round trip.
constexpr size_t kMaxBacklogBytes = size_t{256} << 10;
constexpr char kMalformedResult[] = "the leader sent a malformed result";

std::unique_ptr<GrpcWire> NewForwardingWire(raft::ClusterId cluster, const v1::NotLeader& leader,
                                            const TlsFiles& tls, ResponseListener* responses) {
  return std::make_unique<GrpcWire>(
      GrpcWireOptions{.cluster = cluster,
                      .peer = raft::ReplicaId{leader.leader_id()},
                      .address = leader.leader_address(),
                      .tls = {.mode = tls.IsSet() ? TlsMode::kOnly : TlsMode::kOff,
                              .files = tls,
                              .peer_authority = tls.authority},
                      .path = kForwardCallsPath,
                      .responses = responses});
}

uint64_t RemainingNanoseconds(const CallContext& call) {
  if (call.deadline() == CallContext::kNoDeadline) return 0;
  const std::chrono::nanoseconds left = call.deadline() - CallContext::Clock::now();
  return std::max<int64_t>(left.count(), 1);
}

grpc::Status UnpackResult(const v1::BatchedResult& result, google::protobuf::Message& response) {
  if (result.code() > grpc::StatusCode::UNAUTHENTICATED ||
      (result.code() == 0 && !response.ParseFromString(result.response()))) {
    return {grpc::StatusCode::INTERNAL, kMalformedResult};
  }
  return {static_cast<grpc::StatusCode>(result.code()), result.error_message(),
          result.error_details()};
}

}  // namespace

ForwardStream::ForwardStream(raft::ClusterId cluster, const v1::NotLeader& leader,
                             const TlsFiles& tls, SocketPoller& poller, NameLookup& lookup)
    : cluster_(cluster),
      leader_(leader),
      link_({.peer = raft::ReplicaId{leader.leader_id()},
             .address = leader.leader_address(),
             .name = "batched forwarding"},
            NewForwardingWire(cluster, leader, tls, this), poller, lookup, dropped_,
            [this] { OnDisconnect(); }) {}

bool ForwardStream::TryAdd(ServerCall& call, const google::protobuf::Message& request,
                           google::protobuf::Message& response) {
  if (state_ != State::kOpen) return false;
  const size_t request_bytes = request.ByteSizeLong();
  const std::lock_guard lock(mutex_);
  if (is_retired_) return false;
  SerializeForwardedCall(call.context(), cluster_, raft::ReplicaId{leader_.leader_id()},
                         StreamPosition::kFirst, *message_.mutable_caller());
  const size_t bytes = std::max(request_bytes + message_.caller().size(), kMinCallBytes);
  if (bytes > kMaxBatchedCallBytes || bytes_in_flight_ + bytes > kMaxBytesInFlight) return false;
  // The first test spares most calls the link's lock.
  if (bytes_in_flight_ > kMaxBacklogBytes &&
      batch_.size() + link_.waiting_bytes() > kMaxBacklogBytes) {
    return false;
  }
  if (free_ids_.empty()) {
    free_ids_.push_back(static_cast<int32_t>(slots_.size()));
    slots_.emplace_back();
  }
  message_.set_id(free_ids_.back());
  free_ids_.pop_back();
  slots_[message_.id()] = {.call = &call, .response = &response, .bytes = bytes};
  bytes_in_flight_ += bytes;
  message_.set_timeout_ns(RemainingNanoseconds(call.context()));
  std::string& serialized = *message_.mutable_request();
  serialized.resize(request_bytes);
  request.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(serialized.data()));
  AppendFramed(message_, batch_);
  return true;
}

// Writes under the lock, so that a cancellation stays ahead of the next call with the same ID.
bool ForwardStream::Flush() {
  const std::lock_guard lock(mutex_);
  if (batch_.empty()) return false;
  link_.SendNow(batch_);
  batch_.clear();
  return true;
}

bool ForwardStream::Connect(Clock::time_point now) {
  State idle = State::kIdle;
  return now >= retry_at_.load() && state_.compare_exchange_strong(idle, State::kConnecting);
}

// The link's lock is held, so the results wait for Poll.
void ForwardStream::OnResponseBytes(absl::string_view bytes) {
  if (!results_.Add(bytes).ok()) failure_ = kMalformedResult;
}

// The link reconnects only in Tick, and then tries the leader's next address.
void ForwardStream::OnDisconnect() {
  if (state_ == State::kOpen) {
    Retire();
    failure_ = "the stream broke: " + link_.error();
    return;
  }
  retry_at_ = Clock::now() + backoff_;
  backoff_ = std::min(2 * backoff_, kMaxStreamBackoff);
  state_ = State::kIdle;
}

bool ForwardStream::Poll(Clock::time_point now, raft::ReplicaId current_leader) {
  TakeResults();
  const bool sweeps = now >= sweep_at_;
  if (sweeps) {
    sweep_at_ = now + kHopSweepInterval;
    Sweep(current_leader);
  }
  if (failure_.empty() && (is_connecting() || (sweeps && state_ == State::kOpen))) link_.Tick(now);
  if (failure_.empty() && !IsDrained()) return true;
  Close(failure_);
  return false;
}

bool ForwardStream::IsDrained() {
  if (!is_retired_) return false;
  const std::lock_guard lock(mutex_);
  return bytes_in_flight_ == 0;
}

void ForwardStream::TakeResults() {
  while (results_.has_message()) {
    const Slot slot = results_.Take(result_).ok() ? ReleaseSlot(result_.id()) : Slot();
    if (slot.bytes == 0) {
      failure_ = kMalformedResult;
      return;
    }
    if (slot.call != nullptr) Finish(*slot.call, UnpackResult(result_, *slot.response));
  }
}

// Returns a free slot if no such call is in flight.
ForwardStream::Slot ForwardStream::ReleaseSlot(int32_t id) {
  const std::lock_guard lock(mutex_);
  if (static_cast<size_t>(id) >= slots_.size() || slots_[id].bytes == 0) return {};
  bytes_in_flight_ -= slots_[id].bytes;
  free_ids_.push_back(id);
  return std::exchange(slots_[id], {});
}

void ForwardStream::Finish(ServerCall& call, const grpc::Status& status) {
  if (!status.ok() && IsHopRejected(status)) Retire();
  call.Finish(ClientStatus(status, leader_, call.context()));
}

// A cancelled call ends here, in case the leader is frozen, but keeps its slot until its result.
void ForwardStream::Sweep(raft::ReplicaId current_leader) {
  const bool still_leads = raft::ReplicaId{leader_.leader_id()} == current_leader;
  sweeps_after_leader_change_ = still_leads ? 0 : sweeps_after_leader_change_ + 1;
  if (sweeps_after_leader_change_ >= kMaxSweepsAfterLeaderChange) failure_ = "the leader changed";
  std::vector<ServerCall*> cancelled;
  {
    const std::lock_guard lock(mutex_);
    v1::BatchedCall cancellation;
    cancellation.set_cancel(true);
    for (size_t id = 0; id < slots_.size(); ++id) {
      ServerCall*& call = slots_[id].call;
      if (call == nullptr || !call->context().is_cancelled()) continue;
      cancelled.push_back(std::exchange(call, nullptr));
      cancellation.set_id(static_cast<int32_t>(id));
      AppendFramed(cancellation, batch_);
    }
  }
  if (!cancelled.empty()) Flush();
  for (ServerCall* const call : cancelled) Finish(*call, grpc::Status::CANCELLED);
}

void ForwardStream::Close(const std::string& reason) {
  Retire();
  link_.Close();
  std::unique_lock lock(mutex_);
  const std::vector<Slot> unanswered = std::exchange(slots_, {});
  lock.unlock();
  for (const Slot& slot : unanswered) {
    if (slot.call != nullptr) Finish(*slot.call, {grpc::StatusCode::UNAVAILABLE, reason});
  }
}

}  // namespace blixard::rpc
