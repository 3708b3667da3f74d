// Makes batches of the protocol machine durable, several with one sync.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_LOG_WRITER_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_LOG_WRITER_H_

#include <atomic>
#include <memory>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "raft/runtime/replica/append_task.h"
#include "raft/runtime/stage_latencies.h"
#include "raft/runtime/transport.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// Thread-free: used by one caller at a time, whoever that is. Its parts are not owned and outlive
// it.
class LogWriter {
 public:
  LogWriter(LogStorage& storage, Transport& transport, StageLatencies& latencies)
      : storage_(storage), transport_(transport), latencies_(latencies) {}

  enum class Outcome {
    kDone,      // every task has its status
    kDiskFull,  // there is no room for some of them: nothing is promised, and nothing harmed; call
                // again with the same tasks, in the same order, when space may have returned
    kNoDescriptor,  // likewise, but a file could not be opened; every task's `status` says which
  };

  // Stores the tasks in order and sends their promises, then sets `status` of each. Once one has
  // failed every later one fails with the same error, and promises nothing: the storage is latched.
  Outcome Write(absl::Span<const std::unique_ptr<AppendTask>> tasks);

  // Whether the latest write kept its caller for no longer than a lone request may. Any thread.
  bool is_quick() const { return is_quick_.load(std::memory_order_relaxed); }

 private:
  absl::Status Store(absl::Span<const std::unique_ptr<AppendTask>> tasks);
  absl::Status Take(AppendTask& task);
  void SendPromises(absl::Span<const std::unique_ptr<AppendTask>> tasks);

  LogStorage& storage_;
  Transport& transport_;
  StageLatencies& latencies_;
  std::atomic<bool> is_quick_{true};
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_LOG_WRITER_H_
