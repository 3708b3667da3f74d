#include "raft/runtime/replica/disk_monitor.h"

namespace blixard::raft {

DiskMonitor::DiskMonitor(const LogStorage& log, const SnapshotStore* snapshots, Mode mode)
    : log_(log), snapshots_(snapshots) {
  if (mode == Mode::kInline) return;
  space_ = reading_ = log_.space();
  lane_ = std::make_unique<TaskLane<uint64_t>>([this](CheckNumbers&) { CheckInBackground(); },
                                               [](CheckNumbers& checks) { checks.clear(); });
}

absl::Status DiskMonitor::Tick(StallDetector& stalls) {
  if (lane_ == nullptr) {
    space_is_low_.store(log_.space_is_low(), std::memory_order_relaxed);
    return CheckPlace();
  }
  if (checking_.load()) return absl::OkStatus();
  if (!place_.ok()) return place_;
  if (checks_ > 0) stalls.Finish(StallDetector::Work::kDiskCheck);
  stalls.Begin(StallDetector::Work::kDiskCheck);
  checking_.store(true);
  to_submit_.push_back(++checks_);
  lane_->Submit(to_submit_);
  return absl::OkStatus();
}

void DiskMonitor::CheckInBackground() {
  place_ = CheckPlace();
  log_.ReadSpace(reading_);
  {
    const std::lock_guard lock(mutex_);
    space_ = reading_;
    space_is_low_.store(space_.low(), std::memory_order_relaxed);
  }
  checking_.store(false);
}

void DiskMonitor::Stop() {
  if (lane_ != nullptr) lane_->Stop();
}

absl::Status DiskMonitor::CheckPlace() const {
  absl::Status status = log_.CheckPlace();
  if (status.ok() && snapshots_ != nullptr) status = snapshots_->CheckPlace();
  return status;
}

LogSpace DiskMonitor::space() const {
  if (lane_ == nullptr) return log_.space();
  const std::lock_guard lock(mutex_);
  return space_;
}

}  // namespace blixard::raft
