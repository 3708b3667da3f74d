// One call of PlaceVms: batches that are placed one after the other, a few of them under way at
// once.
#ifndef BLIXARD_RPC_SERVICE_BATCH_STREAM_H_
#define BLIXARD_RPC_SERVICE_BATCH_STREAM_H_

#include <google/protobuf/arena.h>

#include <array>
#include <cstddef>
#include <mutex>

#include "rpc/proto/placement.pb.h"
#include "rpc/server/handler.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/placement_calls.h"

namespace blixard::rpc {

// The leader pipelines up to kWindow batches. A follower forwards one batch at a time, which keeps
// their order and lets the stream outlive a leader change. Deletes itself when the call is done.
class BatchStream : public StreamHandler {
 public:
  // That were read and not answered; gRPC holds the client back meanwhile.
  static constexpr size_t kWindow = 8;

  // `calls` and `forwarder` outlive every call.
  BatchStream(ServerStream& stream, PlacementCalls& calls, Forwarder& forwarder);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

 private:
  struct Batch : public ServerCall {
    CallContext& context() override { return stream->stream_.context(); }
    void Finish(grpc::Status ended) override { stream->OnBatchEnd(*this, std::move(ended)); }

    BatchStream* stream = nullptr;
    v1::PlaceVmsResponse response;
    bool has_ended = false;
    grpc::Status status;
  };

  // All with mutex_ held. gRPC runs no callback within a call that starts something.
  Batch& at(size_t place) { return batches_[(first_ + place) % kWindow]; }
  void ReadNext();
  void WriteNext();
  void EndWhenDrained(const grpc::Status& status);

  void OnBatchEnd(Batch& batch, grpc::Status status);
  void Dispatch(Batch& batch, StreamPosition position);

  ServerStream& stream_;
  PlacementCalls& calls_;
  Forwarder& forwarder_;
  std::mutex mutex_;
  // All below guarded by mutex_; but a batch's messages belong to whom it was given.
  std::array<Batch, kWindow> batches_;
  size_t first_ = 0;
  size_t count_ = 0;  // that were read and not answered
  size_t in_flight_ = 0;
  google::protobuf::Arena arena_;  // holds request_; reset for each batch
  v1::PlaceVmsRequest* request_ = nullptr;
  StreamPosition position_ = StreamPosition::kFirst;
  bool is_forwarding_ = false;
  bool has_failed_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool has_read_all_ = false;
  bool is_cancelled_ = false;
  bool has_finished_ = false;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_BATCH_STREAM_H_
