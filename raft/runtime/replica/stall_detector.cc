#include "raft/runtime/replica/stall_detector.h"

#include "absl/strings/str_cat.h"

namespace blixard::raft {

// Dividing an infinite duration saturates.
StallDetector::StallDetector(const Options& options)
    : tick_(options.tick),
      timeout_ticks_(static_cast<uint64_t>(absl::Ceil(options.timeout, tick_) / tick_)) {}

StallDetector::Oldest StallDetector::FindOldest() const {
  Oldest oldest;
  for (size_t kind = 0; kind < kKinds; ++kind) {
    const uint64_t age = AgeOf(static_cast<Work>(kind));
    if (age > oldest.age_ticks) oldest = {.kind = kind, .age_ticks = age};
  }
  return oldest;
}

std::string StallDetector::Describe() const {
  if (!stalled()) return "";
  static constexpr std::array<const char*, kKinds> kNames = {"a log write", "a plan", "an apply",
                                                             "a check of the data directory"};
  const Oldest oldest = FindOldest();
  return absl::StrCat(kNames[oldest.kind], " has not finished for ",
                      absl::FormatDuration(tick_ * oldest.age_ticks));
}

}  // namespace blixard::raft
