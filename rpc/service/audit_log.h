// The audit log file. A background thread writes it, so that a slow disk delays no call.
#ifndef BLIXARD_RPC_SERVICE_AUDIT_LOG_H_
#define BLIXARD_RPC_SERVICE_AUDIT_LOG_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/log/line_queue.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {

// Thread-safe. Lines stay whole when several processes share the file, and the file is created
// again after log rotation. The destructor writes the queued lines.
class AuditLog {
 public:
  static constexpr size_t kMaxQueuedBytes = size_t{64} << 20;

  // kInvalidArgument for a file that cannot be opened.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const std::string& path);

  // Queues `line`, which has no newline. A failed write is retried. A line that is dropped or has
  // to wait for a retry is also copied to the process log.
  void Write(const std::string& line);

  // An error while records wait because the file fails or hangs.
  absl::Status Check() const;
  uint64_t dropped() const { return queue_.dropped(); }

 private:
  explicit AuditLog(std::string path);
  void Append(LineQueue::Lines& lines);
  int AppendTo(int file, LineQueue::Lines& lines);  // returns errno, or 0

  const std::string path_;
  mutable std::mutex mutex_;
  absl::Status status_;  // guarded by mutex_

  // Only used by the queue's thread.
  bool needs_newline_;        // the file ends with a torn line that will not be finished
  size_t written_bytes_ = 0;  // of the first line
  FileVersion torn_file_;     // the file that has these bytes
  size_t copied_lines_ = 0;   // the first lines, which are in the process log

  LineQueue queue_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_AUDIT_LOG_H_
