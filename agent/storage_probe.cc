#include "agent/storage_probe.h"

#include <sys/statvfs.h>

#include <chrono>
#include <future>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace blixard::agent {

// Unlike stat, which a cache can answer, statvfs asks the server of a network file system.
std::optional<double> MeasureFreePercent(const std::string& directory) {
  struct statvfs space = {};
  if (statvfs(directory.c_str(), &space) != 0) return std::nullopt;
  const auto available = static_cast<double>(space.f_bavail);
  const double used = static_cast<double>(space.f_blocks) - static_cast<double>(space.f_bfree);
  if (used + available <= 0) return std::nullopt;
  return 100 * available / (used + available);
}

void StorageProbe::Directory::Collect() {
  if (!measurement.valid() ||
      measurement.wait_for(std::chrono::seconds::zero()) != std::future_status::ready)
    return;
  const std::optional<double> free_percent = measurement.get();
  is_low =
      free_percent && (is_low ? *free_percent <= kRecoveredPercent : *free_percent < kLowPercent);
}

void StorageProbe::Watch(std::set<std::string> directories) {
  const std::lock_guard lock(mutex_);
  watched_ = std::move(directories);
}

StorageStatus StorageProbe::Poll(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  for (auto& [path, directory] : directories_) directory.Collect();
  std::erase_if(directories_, [this](const auto& entry) {
    return !watched_.contains(entry.first) && !entry.second.measurement.valid();
  });
  std::vector<std::string> silent;
  std::vector<std::string> low;
  for (const std::string& path : watched_) {
    Directory& directory = directories_[path];
    const Clock::duration age = directory.started ? now - *directory.started : kInterval;
    if (directory.measurement.valid()) {
      if (age >= kTimeout) silent.push_back(path);
    } else if (age >= kInterval) {
      std::packaged_task<std::optional<double>(const std::string&)> task(measure_);
      directory.measurement = task.get_future();
      directory.started = now;
      std::thread(std::move(task), path).detach();
    }
    if (directory.is_low) low.push_back(path);
  }
  StorageStatus status;
  if (!silent.empty()) {
    status.problem =
        absl::StrCat("the storage of ", absl::StrJoin(silent, ", "),
                     " does not respond; repair it, since the guests that use it are stalled");
  }
  if (!low.empty()) {
    status.low_space = absl::StrCat("the storage of ", absl::StrJoin(low, ", "),
                                    " is almost full; free more than ", kRecoveredPercent,
                                    " % of it, since guests pause when it is full");
  }
  return status;
}

}  // namespace blixard::agent
