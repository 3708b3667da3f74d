// A bounded queue in front of an output that may block or fail.
#ifndef BLIXARD_RPC_LOG_LINE_QUEUE_H_
#define BLIXARD_RPC_LOG_LINE_QUEUE_H_

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace blixard::rpc {

// Passes lines in order to a writer on its own thread, which blocks all signals. Never logs, so it
// can serve as a log sink. Thread-safe.
class LineQueue {
 public:
  using Clock = std::chrono::steady_clock;
  using Lines = std::deque<std::string>;
  // Pops the lines that it has finished. The others are retried after a pause.
  using Writer = std::function<void(Lines&)>;

  LineQueue(size_t max_bytes, Writer writer);
  ~LineQueue();  // waits for a last attempt to write

  // Never waits for the writer. Returns false, and drops the line, once `max_bytes` are queued.
  bool Push(std::string line);

  // Returns whether all earlier lines were finished in time.
  bool Flush(Clock::duration timeout);

  uint64_t dropped() const { return dropped_.load(); }
  // How long the writer's current call has taken; zero between calls.
  Clock::duration BusyFor() const;

 private:
  void Run();

  const size_t max_bytes_;
  const Writer writer_;
  std::atomic<uint64_t> dropped_{0};
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  Lines queued_;
  size_t queued_bytes_ = 0;
  size_t taken_bytes_ = 0;  // of the lines that the writer has
  uint64_t pushed_ = 0;
  uint64_t finished_ = 0;
  std::optional<Clock::time_point> busy_since_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_LOG_LINE_QUEUE_H_
