// The measured load of VMs (docs/balancing.md). Time is counted in intervals of equal length, which
// the caller numbers; five minutes make a history of one day.
#ifndef BLIXARD_SCHEDULER_MODEL_LOAD_H_
#define BLIXARD_SCHEDULER_MODEL_LOAD_H_

#include <array>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

// The means over one interval.
struct LoadSample {
  uint32_t cpu_milli = 0;  // demand: the time that the guest ran or waited for a CPU, per 1,000
  std::optional<uint32_t> memory_mib{};
};

// kInvalidArgument if a guest of this size cannot have caused the sample, as with a wrong unit.
absl::Status CheckPlausible(const LoadSample& sample, const Resources& size);

// A VM's CPU demand in the last kIntervals intervals, to within half a percent of its highest, and
// its latest sample. An interval without a sample is unknown.
class LoadHistory {
 public:
  static constexpr uint32_t kIntervals = 288;
  // A VM whose latest sample is older than this is not measured.
  static constexpr uint32_t kMaxAge = 3;
  static constexpr uint32_t kMinSamples = 12;

  // Samples of the latest interval are averaged, and those of earlier ones fill its gaps.
  void Record(uint32_t interval, const LoadSample& sample);

  uint32_t latest_interval() const { return latest_interval_; }
  // Returns nullopt if the VM is not measured at `now`.
  std::optional<LoadSample> FindLatest(uint32_t now) const;
  uint32_t CountSamples(uint32_t now) const;
  // Whether it is measured, and has enough samples to be moved for its load.
  bool IsSufficient(uint32_t now) const {
    return FindLatest(now) && CountSamples(now) >= kMinSamples;
  }

  // The demand in cores up to `now`, oldest first. The latest sample continues to `now`, and other
  // gaps get the mean of the known samples. The VM must be measured.
  using Series = std::array<float, kIntervals>;
  Series Replay(uint32_t now) const;

 private:
  static constexpr uint32_t kUnknownMemory = UINT32_MAX;

  void Store(uint32_t interval, uint32_t cpu_milli);
  // The stored values that are at most kIntervals old at `now`, oldest first.
  std::array<uint8_t, kIntervals> Window(uint32_t now) const;

  std::array<uint8_t, kIntervals> steps_{};  // by interval modulo the size: 1 + the demand in units
  uint32_t unit_milli_ = 1;
  uint32_t latest_interval_ = 0;
  uint32_t latest_cpu_milli_ = 0;
  uint32_t memory_mib_ = kUnknownMemory;
  uint32_t latest_samples_ = 0;
};

struct LoadOptions {
  uint32_t now = 0;  // the current interval
  // Of a node's cores, 10 to 100. Demand above it counts as overload.
  uint32_t threshold_percent = 85;
  // What a move of a VM with 16 GiB must take off the overload score. A quarter of it grows with
  // the VM's memory.
  uint32_t min_gain = 12;
  uint32_t rest_intervals = 12;  // for Scheduler: how long a VM stays after a move

  absl::Status Validate() const;
};

// On a node that overcommits memory and has booked all that it has, use above this share counts as
// overload. Elsewhere, the bookings keep the memory from running out.
inline constexpr float kMemoryThreshold = 0.9F;

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_LOAD_H_
