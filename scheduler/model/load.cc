#include "scheduler/model/load.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {
namespace {

constexpr uint32_t kMaxSteps = 254;

// The loops over a window are written so that compilers vectorize them: a summary of the load runs
// them for every VM.
uint16_t CountKnown(const std::array<uint8_t, LoadHistory::kIntervals>& window) {
  uint16_t known = 0;
  for (const uint8_t steps : window) known += steps != 0;
  return known;
}

}  // namespace

// The hypervisor's own threads and memory count too, and an owner may round.
absl::Status CheckPlausible(const LoadSample& sample, const Resources& size) {
  const uint64_t vcpus = (uint64_t{size.vcpu_milli} + 999) / 1000;
  const auto check = [](const char* field, uint64_t value, uint64_t limit) {
    if (value <= limit) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat(field, ": want at most ", limit, " for a VM of this size, got ", value));
  };
  absl::Status status =
      check("cpu_milli", sample.cpu_milli, std::min<uint64_t>((2 * vcpus + 1) * 1000, kMaxAmount));
  status.Update(check("memory_mib", sample.memory_mib.value_or(0),
                      std::min<uint64_t>(2 * uint64_t{size.memory_mib} + 1024, kMaxAmount)));
  return status;
}

absl::Status LoadOptions::Validate() const {
  if (threshold_percent < 10 || threshold_percent > 100) {
    return absl::InvalidArgumentError(
        absl::StrCat("threshold_percent: want 10 to 100, got ", threshold_percent));
  }
  return min_gain > 0 ? absl::OkStatus()
                      : absl::InvalidArgumentError("min_gain: want 1 or more, got 0");
}

void LoadHistory::Record(uint32_t interval, const LoadSample& sample) {
  if (latest_samples_ > 0 && interval < latest_interval_) {
    if (latest_interval_ - interval < kIntervals && steps_[interval % kIntervals] == 0)
      Store(interval, sample.cpu_milli);
    return;
  }
  if (interval > latest_interval_) {
    for (uint32_t back = 0; back < std::min(interval - latest_interval_, kIntervals); ++back)
      steps_[(interval - back) % kIntervals] = 0;
    latest_interval_ = interval;
    latest_samples_ = 0;
    memory_mib_ = kUnknownMemory;
  }
  const uint64_t sum = uint64_t{latest_cpu_milli_} * latest_samples_ + sample.cpu_milli;
  latest_samples_ = std::min(latest_samples_, UINT32_MAX - 1) + 1;
  latest_cpu_milli_ = static_cast<uint32_t>((sum + latest_samples_ / 2) / latest_samples_);
  memory_mib_ = sample.memory_mib.value_or(memory_mib_);
  Store(interval, latest_cpu_milli_);
}

// The unit doubles whenever a sample exceeds the range. Halves are rounded to even, without bias.
void LoadHistory::Store(uint32_t interval, uint32_t cpu_milli) {
  for (; cpu_milli > uint64_t{unit_milli_} * kMaxSteps; unit_milli_ *= 2) {
    for (uint8_t& stored : steps_) {
      const int steps = stored - 1;
      if (stored != 0) stored = static_cast<uint8_t>(1 + (steps + (steps >> 1 & 1)) / 2);
    }
  }
  steps_[interval % kIntervals] =
      static_cast<uint8_t>(1 + (uint64_t{cpu_milli} + unit_milli_ / 2) / unit_milli_);
}

std::optional<LoadSample> LoadHistory::FindLatest(uint32_t now) const {
  if (latest_samples_ == 0 || now > uint64_t{latest_interval_} + kMaxAge) return std::nullopt;
  return LoadSample{
      .cpu_milli = latest_cpu_milli_,
      .memory_mib = memory_mib_ == kUnknownMemory ? std::nullopt : std::optional(memory_mib_)};
}

std::array<uint8_t, LoadHistory::kIntervals> LoadHistory::Window(uint32_t now) const {
  const uint32_t age = std::min(now - std::min(now, latest_interval_), kIntervals);
  std::array<uint8_t, kIntervals> window{};
  std::ranges::rotate_copy(steps_, steps_.begin() + (latest_interval_ % kIntervals + 1),
                           window.begin());
  std::fill(std::shift_left(window.begin(), window.end(), age), window.end(), 0);
  return window;
}

uint32_t LoadHistory::CountSamples(uint32_t now) const { return CountKnown(Window(now)); }

LoadHistory::Series LoadHistory::Replay(uint32_t now) const {
  const std::array<uint8_t, kIntervals> window = Window(now);
  int32_t sum = 0;
  for (const uint8_t steps : window) sum += steps;
  const float mean = static_cast<float>(sum) / std::max<float>(CountKnown(window), 1);
  const float unit = static_cast<float>(unit_milli_) / 1000;
  Series series;
  for (size_t i = 0; i < kIntervals; ++i) {
    const int32_t steps = window[i];
    const int32_t is_gap = steps == 0;
    series[i] = (static_cast<float>(steps) + static_cast<float>(is_gap) * mean - 1) * unit;
  }
  for (size_t i = kIntervals; i > 0 && window[i - 1] == 0; --i)
    series[i - 1] = static_cast<float>(latest_cpu_milli_) / 1000;
  return series;
}

}  // namespace blixard::scheduler
