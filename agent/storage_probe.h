// Notices directories whose storage hangs, fails or is almost full.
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

namespace blixard::agent {

struct StorageMeasurement {
  // The share of the file system that is free for users other than root, as df computes it. Unset
  // if that is unknown, or if it has no size.
  std::optional<double> free_percent{};
  int error = 0;  // an errno
};

// Reads the free space, and writes and removes a small file. Blocks while the storage hangs.
StorageMeasurement MeasureStorage(const std::string& directory);

// Measures each directory on a detached thread, since a call on a hung mount cannot be interrupted.
// A directory has at most one such thread. Thread-safe; neither a method nor the destructor waits
// for the storage.
class StorageProbe {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::chrono::seconds kTimeout{60};  // of silence or errors
  static constexpr int kLowPercent = 5;                // space is low below this,
  static constexpr int kRecoveredPercent = 10;         // until it is above this

  // A call can outlive the probe.
  using Measure = std::function<StorageMeasurement(const std::string& directory)>;

  struct Findings {
    std::map<std::string, std::string> faults{};  // a message for each failed directory
    std::string low_space{};

    bool operator==(const Findings&) const = default;
  };

  explicit StorageProbe(Measure measure = MeasureStorage) : measure_(std::move(measure)) {}

  // Replaces the set of directories.
  void Watch(std::set<std::string> directories);
  // Collects the measurements that have ended, and starts those that are due.
  Findings Poll(Clock::time_point now);

 private:
  struct Directory {
    std::future<StorageMeasurement> measurement{};  // valid while one is outstanding
    std::optional<Clock::time_point> started{};     // the latest one
    std::optional<Clock::time_point> unanswered_since{};
    int error = 0;  // of the latest measurement that has ended, unless it was an answer
    bool is_low = false;

    void Collect();
    std::string DescribeFault(const std::string& path) const;
  };

  const Measure measure_;
  std::mutex mutex_;
  std::set<std::string> watched_;
  // Also those that are no longer watched, until their measurement has ended.
  std::map<std::string, Directory> directories_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_STORAGE_PROBE_H_
