#include "rpc/service/forward_batcher.h"

#include <glog/logging.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "rpc/service/hop_status.h"

namespace blixard::rpc {
namespace {

constexpr auto kMinStreamLifetime = std::chrono::milliseconds(100);
constexpr auto kConnectPollInterval = std::chrono::milliseconds(50);  // a name lookup wakes nobody
constexpr auto kUntilWoken = std::chrono::milliseconds(-1);

// Between Gather and Flush.
thread_local const ForwardBatcher* gathering_batcher = nullptr;
thread_local std::vector<std::shared_ptr<ForwardStream>> unflushed_streams;

}  // namespace

ForwardBatcher::ForwardBatcher(raft::ClusterId cluster, TlsFiles tls,
                               std::function<raft::ReplicaId()> leader)
    : cluster_(cluster), tls_(std::move(tls)), leader_(std::move(leader)) {
  auto poller = SocketPoller::Create(kNeverSpin);
  if (!poller.ok()) {
    LOG(WARNING) << "calls will be forwarded one by one: " << poller.status().message();
    return;
  }
  poller_ = *std::move(poller);
  thread_ = std::thread([this] { Run(); });
}

ForwardBatcher::~ForwardBatcher() {
  if (poller_ == nullptr) return;
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  poller_->Wake();
  thread_.join();
}

bool ForwardBatcher::TryForward(ServerCall& call, const google::protobuf::Message& request,
                                google::protobuf::Message& response) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<ForwardStream> stream = LaneOf(call.context().origin()).stream;
  lock.unlock();
  if (stream == nullptr || raft::ReplicaId{stream->leader().leader_id()} != leader_() ||
      !stream->TryAdd(call, request, response)) {
    return false;
  }
  ++calls_;
  if (gathering_batcher != this) {
    if (stream->Flush()) ++batches_;
  } else if (!std::ranges::contains(unflushed_streams, stream)) {
    unflushed_streams.push_back(stream);
  }
  return true;
}

void ForwardBatcher::Gather() { gathering_batcher = this; }

void ForwardBatcher::Flush() {
  gathering_batcher = nullptr;
  for (const auto& stream : unflushed_streams) {
    if (stream->Flush()) ++batches_;
  }
  unflushed_streams.clear();
}

void ForwardBatcher::Connect(const v1::NotLeader& leader, const CallOrigin& client) {
  if (poller_ == nullptr || leader.leader_address().empty()) return;
  const Clock::time_point now = Clock::now();
  const std::lock_guard lock(mutex_);
  auto& [stream, replace_after] = LaneOf(client);
  if (stream == nullptr || stream->is_retired() ||
      stream->leader().leader_id() != leader.leader_id() ||
      stream->leader().leader_address() != leader.leader_address()) {
    if (now < replace_after) return;
    replace_after = now + kMinStreamLifetime;
    if (stream != nullptr) stream->Retire();
    stream = std::make_shared<ForwardStream>(
        cluster_, leader, client.is_secured ? tls_ : TlsFiles(), *poller_, lookup_);
    new_streams_.push_back(stream);
  }
  if (stream->Connect(now)) poller_->Wake();
}

void ForwardBatcher::RetireSecuredStream() {
  const std::lock_guard lock(mutex_);
  if (secured_.stream != nullptr) secured_.stream->Retire();
}

bool ForwardBatcher::TakeNewStreams(Streams& streams) {
  const std::lock_guard lock(mutex_);
  streams.insert(streams.end(), new_streams_.begin(), new_streams_.end());
  new_streams_.clear();
  return !is_stopping_;
}

void ForwardBatcher::Run() {
  Streams streams;  // including the retired ones that still have calls
  while (TakeNewStreams(streams)) {
    const Clock::time_point now = Clock::now();
    std::erase_if(streams, [&](const auto& stream) { return !stream->Poll(now, leader_()); });
    if (std::ranges::any_of(streams, &ForwardStream::is_connecting)) {
      poller_->Wait(kConnectPollInterval);
    } else {
      poller_->Wait(streams.empty() ? kUntilWoken : kHopSweepInterval);
    }
  }
  for (const auto& stream : streams) stream->Close("this replica is stopping");
}

}  // namespace blixard::rpc
