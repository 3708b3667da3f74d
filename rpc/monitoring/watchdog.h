// Detects a thread that hangs in one step of its work.
#ifndef BLIXARD_RPC_MONITORING_WATCHDOG_H_
#define BLIXARD_RPC_MONITORING_WATCHDOG_H_

#include <chrono>
#include <functional>
#include <list>
#include <mutex>
#include <string>

namespace blixard::rpc {

// Counts only the time that Advance reports, so a paused process does not wake up stalled.
// Thread-safe. Outlives the threads that it watches.
class Watchdog {
 public:
  // While it exists, this thread may take any time. Does nothing on a thread that is not watched.
  class Exemption {
   public:
    Exemption() { Exempt(1); }
    ~Exemption() { Exempt(-1); }
    Exemption(const Exemption&) = delete;
    Exemption& operator=(const Exemption&) = delete;
  };

  explicit Watchdog(std::chrono::milliseconds timeout) : timeout_(timeout) {}

  // Returns a function that runs `step` under watch, for use by one thread.
  std::function<void()> Watch(std::string name, std::function<void()> step);

  // Restarts the timeout of this thread's step, if it is watched. It begins after `grace`.
  static void ReportProgress(std::chrono::milliseconds grace = {}) { Exempt(0, grace); }

  void Advance(std::chrono::milliseconds elapsed);

  // For example "a step of the fence controller has not finished for 12s". Empty unless stalled.
  std::string FindStall() const;

 private:
  struct Watched {
    Watchdog* owner;
    std::string name;
    int exemptions = 1;  // the pause between steps is one
    std::chrono::milliseconds age{0};
  };

  static void Exempt(int change, std::chrono::milliseconds grace = {});
  static thread_local Watched* current_;

  const std::chrono::milliseconds timeout_;
  mutable std::mutex mutex_;
  std::list<Watched> watched_;  // guarded by mutex_
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_WATCHDOG_H_
