#include "rpc/operations/read_queue.h"

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "raft/runtime/read_listener.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/placement_reads.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {

// Deletes itself.
class ReadQueue::Read final : public raft::ReadListener {
 public:
  Read(ReadQueue& queue, ServerCall& call, std::function<void()> serve)
      : queue_(queue), call_(call), serve_(std::move(serve)) {}

  void OnReadEnd(uint64_t /*token*/, raft::ReadEnd end, raft::LogIndex /*index*/) override {
    Enqueue(end == raft::ReadEnd::kReady ? grpc::Status::OK : UnconfirmedReadStatus());
  }

  void Enqueue(const grpc::Status& status) {
    status_ = status;
    std::vector<Read*> reads = {this};
    const std::lock_guard lock(queue_.submit_mutex_);
    queue_.lane_.Submit(reads);
  }

  void Serve() {
    if (call_.context().is_cancelled()) status_ = grpc::Status::CANCELLED;
    status_.ok() ? serve_() : call_.Finish(status_);
    --queue_.waiting_;
    delete this;
  }

 private:
  ReadQueue& queue_;
  ServerCall& call_;
  const std::function<void()> serve_;
  grpc::Status status_;
};

ReadQueue::ReadQueue(raft::Replica& replica, size_t limit)
    : replica_(replica),
      limit_(limit),
      lane_(
          [](std::vector<Read*>& reads) {
            for (Read* const read : reads) read->Serve();
          },
          [](std::vector<Read*>& reads) { reads.clear(); }) {}

void ReadQueue::Start(ServerCall& call, v1::Consistency consistency, std::function<void()> serve) {
  const absl::Status valid = CheckConsistency(consistency);
  if (!valid.ok()) return call.Finish(ToGrpcStatus(valid));
  if (++waiting_ > (call.context().tenant.empty() ? limit_ : limit_ / 2)) {
    --waiting_;
    return call.Finish(BusyStatus("too many reads or plans are pending; retry later"));
  }
  auto* const read = new Read(*this, call, std::move(serve));
  if (consistency == v1::CONSISTENCY_STALE) return read->Enqueue(grpc::Status::OK);
  const absl::Status asked = replica_.Read({.listener = read});
  if (!asked.ok()) read->Enqueue(ToGrpcStatus(asked));
}

}  // namespace blixard::rpc
