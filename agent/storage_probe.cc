#include "agent/storage_probe.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <future>
#include <mutex>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace blixard::agent {
namespace {

// Working storage returns these too: in the unit's sandbox, or when it is full.
constexpr int kAnswers[] = {ENOENT, EACCES, EPERM, EROFS, ENOSPC, EDQUOT};

// Returns an errno, or 0. The name is unique, so that no host waits for another's lock on the file.
int WriteProbeFile(const std::string& directory) {
  std::string path = directory + "/.blixard-probe.XXXXXX";
  const int file = mkostemp(path.data(), O_CLOEXEC | O_SYNC);
  if (file < 0) return errno;
  const int error = write(file, "\n", 1) < 0 ? errno : 0;
  close(file);
  unlink(path.c_str());
  return error;
}

}  // namespace

// statvfs asks the server of a network file system, but a local one answers it from memory.
StorageMeasurement MeasureStorage(const std::string& directory) {
  struct statvfs space = {};
  if (statvfs(directory.c_str(), &space) != 0) return {.error = errno};
  StorageMeasurement result = {.error = WriteProbeFile(directory)};
  const auto available = static_cast<double>(space.f_bavail);
  const double used = static_cast<double>(space.f_blocks) - static_cast<double>(space.f_bfree);
  if (used + available > 0) result.free_percent = 100 * available / (used + available);
  return result;
}

void StorageProbe::Directory::Collect() {
  if (!measurement.valid() ||
      measurement.wait_for(std::chrono::seconds::zero()) != std::future_status::ready)
    return;
  const auto [free_percent, reported] = measurement.get();
  error = std::ranges::contains(kAnswers, reported) ? 0 : reported;
  if (error == 0) unanswered_since.reset();
  is_low =
      free_percent && (is_low ? *free_percent <= kRecoveredPercent : *free_percent < kLowPercent);
}

std::string StorageProbe::Directory::DescribeFault(const std::string& path) const {
  if (error == 0) return absl::StrCat("the storage of ", path, " does not respond");
  return absl::StrCat("the storage of ", path, " fails: ", std::generic_category().message(error));
}

void StorageProbe::Watch(std::set<std::string> directories) {
  const std::lock_guard lock(mutex_);
  watched_ = std::move(directories);
}

StorageProbe::Findings StorageProbe::Poll(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  for (auto& [path, directory] : directories_) directory.Collect();
  std::erase_if(directories_, [this](const auto& entry) {
    return !watched_.contains(entry.first) && !entry.second.measurement.valid();
  });
  Findings findings;
  std::vector<std::string> low;
  for (const std::string& path : watched_) {
    Directory& directory = directories_[path];
    const bool is_due = !directory.started || now - *directory.started >= kInterval;
    if (is_due && !directory.measurement.valid()) {
      std::packaged_task<StorageMeasurement(const std::string&)> task(measure_);
      directory.measurement = task.get_future();
      directory.started = now;
      directory.unanswered_since = directory.unanswered_since.value_or(now);
      std::thread(std::move(task), path).detach();
    }
    if (now - directory.unanswered_since.value_or(now) >= kTimeout)
      findings.faults[path] = directory.DescribeFault(path);
    if (directory.is_low) low.push_back(path);
  }
  if (!low.empty()) {
    findings.low_space = absl::StrCat("the storage of ", absl::StrJoin(low, ", "),
                                      " is almost full; free more than ", kRecoveredPercent,
                                      " % of it, since guests pause when it is full");
  }
  return findings;
}

}  // namespace blixard::agent
