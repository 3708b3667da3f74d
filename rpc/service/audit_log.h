// The audit log file. A background thread writes it, so that a slow disk delays no call.
#ifndef BLIXARD_RPC_SERVICE_AUDIT_LOG_H_
#define BLIXARD_RPC_SERVICE_AUDIT_LOG_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/runtime/replica/task_lane.h"

namespace blixard::rpc {

// Thread-safe. Lines stay whole when several processes share the file, and the file is created
// again after log rotation. The destructor writes the queued lines.
class AuditLog {
 public:
  static constexpr size_t kMaxQueuedBytes = size_t{64} << 20;

  // kInvalidArgument for a file that cannot be opened.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const std::string& path);

  // Queues `line`, which has no newline. A line that cannot be queued or written goes to the
  // process log instead.
  void Write(std::string line);

 private:
  explicit AuditLog(std::string path);
  void Append(const std::vector<std::string>& lines);

  const std::string path_;
  std::atomic<size_t> queued_bytes_{0};
  std::mutex submit_mutex_;
  raft::TaskLane<std::string> writer_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_AUDIT_LOG_H_
