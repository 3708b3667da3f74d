// Captures the log of the process.
#ifndef BLIXARD_TESTS_RAFT_RUNTIME_LOG_LINES_H_
#define BLIXARD_TESTS_RAFT_RUNTIME_LOG_LINES_H_

#include <glog/logging.h>

#include <cstddef>
#include <ctime>
#include <mutex>
#include <string>

namespace blixard::raft {

// Holds the lines that are logged during its lifetime. Thread-safe.
class LogLines : public google::LogSink {
 public:
  LogLines() { google::AddLogSink(this); }
  ~LogLines() override { google::RemoveLogSink(this); }

  std::string text() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }

 private:
  void send(google::LogSeverity /*severity*/, const char* /*path*/, const char* /*file*/,
            int /*line*/, const struct ::tm* /*time*/, const char* message,
            size_t length) override {
    const std::lock_guard lock(mutex_);
    text_.append(message, length).append("\n");
  }

  mutable std::mutex mutex_;
  std::string text_;  // guarded by mutex_
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_RAFT_RUNTIME_LOG_LINES_H_
