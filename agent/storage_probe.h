// Notices directories whose storage hangs or is almost full.
#ifndef BLIXARD_AGENT_STORAGE_PROBE_H_
#define BLIXARD_AGENT_STORAGE_PROBE_H_

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "agent/reconcile/report.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

// The share of the directory's file system that is free for users other than root, in percent, as
// df computes it. Unset after an error, or if it has no size. Blocks while the storage hangs.
std::optional<double> MeasureFreePercent(const std::string& directory);

// Measures each directory on a detached thread, since a call on a hung mount cannot be interrupted.
// A directory has at most one such thread. Thread-safe; neither a method nor the destructor waits
// for the storage.
class StorageProbe {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::chrono::seconds kTimeout{60};
  static constexpr int kLowPercent = 5;         // space is low below this,
  static constexpr int kRecoveredPercent = 10;  // until it is above this

  // A call can outlive the probe.
  using Measure = std::function<std::optional<double>(const std::string& directory)>;

  explicit StorageProbe(Measure measure = MeasureFreePercent) : measure_(std::move(measure)) {}

  // Replaces the set of directories.
  void Watch(std::set<std::string> directories);
  // Collects the measurements that have ended, and starts those that are due.
  StorageStatus Poll(Clock::time_point now);

 private:
  struct Directory {
    std::future<std::optional<double>> measurement{};  // valid while one is outstanding
    std::optional<Clock::time_point> started{};        // the latest one
    bool is_low = false;

    void Collect();
  };

  const Measure measure_;
  std::mutex mutex_;
  std::set<std::string> watched_;
  // Also those that are no longer watched, until their measurement has ended.
  std::map<std::string, Directory> directories_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_STORAGE_PROBE_H_
