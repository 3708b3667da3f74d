#include "rpc/service/read_queue.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/object_pool.h"
#include "raft/runtime/read_listener.h"
#include "rpc/service/hop_status.h"
#include "rpc/service/placement_answers.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr size_t kPooledReads = 16'384;

grpc::Status UnconfirmedReadStatus(const ReadSource& source) {
  const grpc::Status refusal = NotExecutedStatus(
      "no leader confirmed the read in time, or this replica cannot catch up. Retry here or on "
      "another replica, or allow a stale read (--stale, CONSISTENCY_STALE)");
  return WithAwaitedFounders(refusal, source.awaited_founders());
}

grpc::Status RefusedReadStatus(const absl::Status& refused) {
  if (!absl::IsUnavailable(refused)) return ToGrpcStatus(refused);
  return {grpc::StatusCode::UNAVAILABLE, absl::StrCat(refused.message(), "; try another replica")};
}

}  // namespace

ReadSource ReadSource::Of(raft::Replica& replica) {
  return {.confirm = std::bind_front(&raft::Replica::Read, &replica),
          .awaited_founders = std::bind_front(&raft::Replica::awaited_founders, &replica)};
}

class ReadQueue::Read final : public raft::ReadListener {
 public:
  static memory::ObjectPool<Read>& Pool() {
    static auto& pool =
        *new memory::ObjectPool<Read>("waiting_read", {.min_size = 16,
                                                       .max_size = kPooledReads,
                                                       .on_exhausted = memory::OnExhausted::kHeap,
                                                       .exempt_from_registry_seal = true});
    return pool;
  }

  void Expect(ReadQueue& queue, ServerCall& call, const Task& task, Cost cost) {
    queue_ = &queue;
    call_ = &call;
    task_ = task;
    cost_ = cost;
  }

  // The replica's thread calls this, and must not be kept for long.
  void OnReadEnd(uint64_t /*token*/, raft::ReadEnd end, raft::LogIndex /*index*/) override {
    end_ = end;
    ReadQueue& queue = *queue_;
    if (cost_ == Cost::kLookup && queue.waiting_.load(std::memory_order_relaxed) == 1)
      return Serve();
    const std::lock_guard lock(queue.mutex_);
    queue.ready_.push_back(this);
    queue.lane_.Submit(queue.ready_);
  }

  void Serve() {
    ServerCall& call = *call_;
    const Task task = task_;
    const ReadSource& source = queue_->source_;
    const bool is_confirmed = end_ == raft::ReadEnd::kReady;
    Release();
    if (call.context().is_cancelled()) return call.Finish(grpc::Status::CANCELLED);
    is_confirmed ? task.run(task.captures.data()) : call.Finish(UnconfirmedReadStatus(source));
  }

  void Release() {
    queue_->waiting_.fetch_sub(1, std::memory_order_relaxed);
    Pool().Attach(this).Reset();
  }

  void Reset() {
    queue_ = nullptr;
    call_ = nullptr;
  }

 private:
  ReadQueue* queue_ = nullptr;
  ServerCall* call_ = nullptr;
  Task task_;
  Cost cost_ = Cost::kScan;
  raft::ReadEnd end_ = raft::ReadEnd::kRefused;
};

ReadQueue::ReadQueue(ReadSource source, size_t limit)
    : source_(std::move(source)),
      limit_(limit),
      lane_(
          [](std::vector<Read*>& reads) {
            for (Read* const read : reads) read->Serve();
          },
          [](std::vector<Read*>& reads) { reads.clear(); }) {}

void ReadQueue::Enqueue(ServerCall& call, v1::Consistency consistency, const Task& task,
                        Cost cost) {
  const absl::Status valid = CheckConsistency(consistency);
  if (!valid.ok()) return call.Finish(ToGrpcStatus(valid));
  const bool is_stale = consistency == v1::CONSISTENCY_STALE;
  if (is_stale && cost == Cost::kLookup) return task.run(task.captures.data());
  if (waiting_.fetch_add(1, std::memory_order_relaxed) >=
      (call.context().tenant.empty() ? limit_ : limit_ / 2)) {
    waiting_.fetch_sub(1, std::memory_order_relaxed);
    return call.Finish(
        BusyStatus("too many reads or plans are pending; nothing was done, retry later"));
  }
  Read* const read = Read::Pool().Acquire().Detach();  // comes back in Release
  read->Expect(*this, call, task, cost);
  if (is_stale) return read->OnReadEnd(0, raft::ReadEnd::kReady, {});
  if (const absl::Status asked = source_.confirm({.listener = read}); !asked.ok()) {
    read->Release();
    call.Finish(RefusedReadStatus(asked));
  }
}

}  // namespace blixard::rpc
