#include "rpc/service/batch_stream.h"

#include <algorithm>
#include <utility>

#include "rpc/service/request_gate.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {

BatchStream::BatchStream(ServerStream& stream, PlacementCalls& calls, Forwarder& forwarder)
    : stream_(stream), calls_(calls), forwarder_(forwarder) {
  for (Batch& batch : batches_) batch.stream = this;
  const std::lock_guard lock(mutex_);
  ReadNext();
}

void BatchStream::ReadNext() {
  if (reading_ || is_forwarding_ || count_ == kWindow) return;
  if (has_read_all_ || has_failed_ || has_finished_ || is_cancelled_) return;
  reading_ = true;
  arena_.Reset();
  request_ = v1::PlaceVmsRequest::default_instance().New(&arena_);
  stream_.StartRead(*request_);
}

// The next batch is read only after this one has been proposed: they keep their order.
void BatchStream::OnReadDone(bool ok) {
  std::unique_lock lock(mutex_);
  if (!ok || has_failed_) {
    reading_ = false;
    has_read_all_ = true;
    return WriteNext();
  }
  is_forwarding_ = count_ == 0 && forwarder_.ShouldForward(stream_.context());
  Batch& batch = at(count_++);
  ++in_flight_;
  lock.unlock();
  Dispatch(batch, std::exchange(position_, StreamPosition::kContinuation));
  lock.lock();
  reading_ = false;
  ReadNext();
}

void BatchStream::Dispatch(Batch& batch, StreamPosition position) {
  if (grpc::Status allowed = CheckScope(stream_.context().tenant, *request_); !allowed.ok())
    return batch.Finish(allowed);
  if (grpc::Status level = calls_.CheckLevel(*request_); !level.ok()) return batch.Finish(level);
  if (is_forwarding_) return forwarder_.ForwardSingly(batch, *request_, batch.response, position);
  calls_.Start(batch, *request_, batch.response);
}

void BatchStream::OnBatchEnd(Batch& batch, grpc::Status status) {
  const std::lock_guard lock(mutex_);
  has_failed_ = has_failed_ || !status.ok();
  batch.status = std::move(status);
  batch.has_ended = true;
  --in_flight_;
  WriteNext();
}

// Responses are written also after a cancellation, so that the audit log sees their outcome.
void BatchStream::WriteNext() {
  if (writing_ || has_finished_) return;
  if (count_ == 0) {
    if (is_cancelled_) return EndWhenDrained(grpc::Status::CANCELLED);
    if (has_read_all_) EndWhenDrained(grpc::Status::OK);
    return;
  }
  Batch& next = at(0);
  if (!next.has_ended) return;
  if (!next.status.ok()) return EndWhenDrained(next.status);
  writing_ = true;
  stream_.StartWrite(next.response);
}

void BatchStream::OnWriteDone(bool ok) {
  const std::lock_guard lock(mutex_);
  writing_ = false;
  is_forwarding_ = false;
  is_cancelled_ = is_cancelled_ || !ok;
  Batch& written = at(0);
  written.response.Clear();
  written.has_ended = false;
  first_ = (first_ + 1) % kWindow;
  --count_;
  WriteNext();
  ReadNext();
}

void BatchStream::OnCancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  WriteNext();
}

// Batches in flight use the call's context, and count toward the client's limit through it.
void BatchStream::EndWhenDrained(const grpc::Status& status) {
  if (in_flight_ > 0) return;
  has_finished_ = true;
  for (size_t i = 0; i < count_; ++i)
    stream_.context().unsent_results.push_back({at(i).status, &at(i).response});
  // These errors promise that no batch without a response was executed.
  const auto is_refusal = [](const grpc::Status& ended) {
    return FindNotLeader(ended).has_value() || IsNotExecuted(ended);
  };
  for (size_t i = 1; i < count_ && is_refusal(status); ++i) {
    if (is_refusal(at(i).status)) continue;
    return stream_.Finish({grpc::StatusCode::UNAVAILABLE,
                           "leadership changed during the stream; retry the batches without a "
                           "response with the same request_id"});
  }
  stream_.Finish(status);
}

void BatchStream::OnDone() {
  {
    const std::lock_guard lock(mutex_);
  }  // waits for the thread that called Finish
  delete this;
}

}  // namespace blixard::rpc
