#include "rpc/monitoring/repeating_thread.h"

#include <utility>

namespace blixard::rpc {

RepeatingThread::RepeatingThread(std::chrono::milliseconds interval, std::function<void()> act)
    : interval_(interval), act_(std::move(act)), thread_([this] { Run(); }) {}

RepeatingThread::~RepeatingThread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  stops_.notify_all();
  thread_.join();
}

bool RepeatingThread::stopping() const {
  const std::lock_guard lock(mutex_);
  return stopping_;
}

void RepeatingThread::Run() {
  std::unique_lock lock(mutex_);
  while (!stops_.wait_for(lock, interval_, [this] { return stopping_; })) {
    lock.unlock();
    act_();
    lock.lock();
  }
}

}  // namespace blixard::rpc
