// Does something again and again, in a thread of its own.
#ifndef BLIXARD_RPC_MONITORING_REPEATING_THREAD_H_
#define BLIXARD_RPC_MONITORING_REPEATING_THREAD_H_

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace blixard::rpc {

class RepeatingThread {
 public:
  // Calls `act` for the first time after `interval`, and then so long after each call has ended.
  RepeatingThread(std::chrono::milliseconds interval, std::function<void()> act);
  ~RepeatingThread();  // waits for a call that is under way

  RepeatingThread(const RepeatingThread&) = delete;
  RepeatingThread& operator=(const RepeatingThread&) = delete;

  // Whether the destructor waits: a long `act` looks now and then. From any thread.
  bool stopping() const;

 private:
  void Run();

  const std::chrono::milliseconds interval_;
  const std::function<void()> act_;
  mutable std::mutex mutex_;
  std::condition_variable stops_;
  bool stopping_ = false;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_REPEATING_THREAD_H_
