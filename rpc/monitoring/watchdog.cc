#include "rpc/monitoring/watchdog.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace blixard::rpc {

thread_local Watchdog::Watched* Watchdog::current_ = nullptr;

std::function<void()> Watchdog::Watch(std::string name, std::function<void()> step) {
  const std::lock_guard lock(mutex_);
  watched_.push_back({.owner = this, .name = std::move(name)});
  return [watched = &watched_.back(), step = std::move(step)] {
    current_ = watched;
    Exempt(-1);
    step();
    Exempt(1);
    current_ = nullptr;
  };
}

void Watchdog::Exempt(int change, std::chrono::milliseconds grace) {
  if (current_ == nullptr) return;
  const std::lock_guard lock(current_->owner->mutex_);
  current_->exemptions += change;
  current_->age = -grace;
}

void Watchdog::Advance(std::chrono::milliseconds elapsed) {
  const std::lock_guard lock(mutex_);
  for (Watched& watched : watched_) {
    if (watched.exemptions == 0) watched.age += elapsed;
  }
}

std::string Watchdog::FindStall() const {
  const std::lock_guard lock(mutex_);
  for (const Watched& watched : watched_) {
    if (watched.age <= timeout_) continue;
    return absl::StrCat("a step of ", watched.name, " has not finished for ",
                        absl::FormatDuration(absl::FromChrono(watched.age)));
  }
  return "";
}

}  // namespace blixard::rpc
