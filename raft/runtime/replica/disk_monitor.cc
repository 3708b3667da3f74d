#include "raft/runtime/replica/disk_monitor.h"

#include <utility>

namespace blixard::raft {

namespace {

std::atomic<uint64_t> monitors = 0;  // spreads their checks over the ticks

}  // namespace

DiskMonitor::DiskMonitor(const LogStorage& log, const SnapshotStore* snapshots, Mode mode,
                         WorkerPool* pool)
    : log_(log), snapshots_(snapshots), is_shared_(pool != nullptr), ticks_(monitors++) {
  space_ = reading_ = log_.space();
  if (mode == Mode::kInline) return;
  space_is_low_ = space_.low();
  lane_ = std::make_unique<TaskLane<uint64_t>>([this](CheckNumbers&) { CheckInBackground(); },
                                               [](CheckNumbers& checks) { checks.clear(); }, pool);
}

absl::Status DiskMonitor::Tick(StallDetector& stalls) {
  if (lane_ == nullptr) {
    space_is_low_.store(log_.space_is_low(), std::memory_order_relaxed);
    return CheckPlace();
  }
  if (checking_.load()) return absl::OkStatus();
  if (!place_.ok()) return place_;
  if (std::exchange(is_tracked_, false)) stalls.Finish(StallDetector::Work::kDiskCheck);
  if (!IsDue()) return absl::OkStatus();
  is_tracked_ = true;
  stalls.Begin(StallDetector::Work::kDiskCheck);
  checking_.store(true);
  to_submit_.push_back(++checks_);
  lane_->Submit(to_submit_);
  return absl::OkStatus();
}

// A check takes five system calls, which is more than all else that an idle replica does.
bool DiskMonitor::IsDue() {
  constexpr uint64_t kBusyTicks = 10;
  constexpr uint64_t kIdleTicks = 200;
  if (!is_shared_) return true;
  if (++ticks_ % kBusyTicks != 0) return false;
  const uint64_t syncs = log_.stats().syncs;
  return std::exchange(syncs_, syncs) != syncs || space_is_low() || ticks_ % kIdleTicks == 0;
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

uint64_t DiskMonitor::ComputeSpareBytes() {
  const std::lock_guard lock(mutex_);
  if (lane_ == nullptr) log_.ReadSpace(space_);
  return space_.free_bytes / 2 >= space_.wanted_bytes ? space_.free_bytes : 0;
}

}  // namespace blixard::raft
