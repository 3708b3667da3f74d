// Serves the reads of every service, once they have the requested consistency.
#ifndef BLIXARD_RPC_SERVICE_READ_QUEUE_H_
#define BLIXARD_RPC_SERVICE_READ_QUEUE_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <mutex>
#include <type_traits>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica/task_lane.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/handler.h"

namespace blixard::rpc {

// What a ReadQueue uses of a replica.
struct ReadSource {
  static ReadSource Of(raft::Replica& replica);  // which outlives the result

  std::function<absl::Status(const raft::ReadRequest&)> confirm;
  std::function<std::vector<raft::ReplicaId>()> awaited_founders;
};

// Thread-safe. Destroy it only after every call has ended. It does not allocate in steady state.
class ReadQueue {
 public:
  enum class Cost : uint8_t {
    kLookup,  // microseconds, so a lone one is not worth waking a thread
    kScan,    // always runs on the queue's thread
  };

  // At most `limit` calls wait. Tenants are rejected at half of that, which leaves room for
  // operators.
  ReadQueue(ReadSource source, size_t limit);

  // Either runs `serve`, which then owns the call, or finishes `call` with an error. `serve` may
  // capture a few pointers or references.
  template <class Serve>
  void Start(ServerCall& call, v1::Consistency consistency, const Serve& serve,
             Cost cost = Cost::kScan) {
    static_assert(std::is_trivially_copyable_v<Serve> && sizeof(Serve) <= sizeof(Task::captures));
    Task task = {.run = [](const void* captures) { (*static_cast<const Serve*>(captures))(); }};
    std::memcpy(task.captures.data(), &serve, sizeof(Serve));
    Enqueue(call, consistency, task, cost);
  }

 private:
  class Read;
  struct Task {
    void (*run)(const void* captures) = nullptr;
    std::array<void*, 4> captures{};
  };

  void Enqueue(ServerCall& call, v1::Consistency consistency, const Task& task, Cost cost);

  const ReadSource source_;
  const size_t limit_;
  std::atomic<size_t> waiting_{0};
  std::mutex mutex_;
  std::vector<Read*> ready_;  // guarded by mutex_; empty between calls
  raft::TaskLane<Read*> lane_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_READ_QUEUE_H_
