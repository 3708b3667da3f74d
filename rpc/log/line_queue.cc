#include "rpc/log/line_queue.h"

#include <signal.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace blixard::rpc {
namespace {

constexpr std::chrono::milliseconds kWriteRetryPause{200};

// A thread inherits its signal mask, and must not take a signal that the program awaits elsewhere.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
};

}  // namespace

LineQueue::LineQueue(size_t max_bytes, Writer writer)
    : max_bytes_(max_bytes), writer_(std::move(writer)) {
  const BlockedSignals blocked;
  thread_ = std::thread([this] { Run(); });
}

LineQueue::~LineQueue() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

bool LineQueue::Push(std::string line) {
  std::unique_lock lock(mutex_);
  if (queued_bytes_ + taken_bytes_ >= max_bytes_) {
    ++dropped_;
    return false;
  }
  queued_bytes_ += line.size();
  queued_.push_back(std::move(line));
  ++pushed_;
  const bool is_first = queued_.size() == 1;
  lock.unlock();
  if (is_first) changed_.notify_all();
  return true;
}

bool LineQueue::Flush(Clock::duration timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [this, pushed = pushed_] { return finished_ >= pushed; });
}

LineQueue::Clock::duration LineQueue::BusyFor() const {
  const std::lock_guard lock(mutex_);
  return busy_since_.has_value() ? Clock::now() - *busy_since_ : Clock::duration::zero();
}

void LineQueue::Run() {
  Lines taken;
  std::unique_lock lock(mutex_);
  for (bool is_last = false; !is_last;) {
    if (taken.empty()) {
      changed_.wait(lock, [this] { return is_stopping_ || !queued_.empty(); });
    } else {
      changed_.wait_for(lock, kWriteRetryPause, [this] { return is_stopping_; });
    }
    is_last = is_stopping_;
    std::ranges::move(queued_, std::back_inserter(taken));
    queued_.clear();
    taken_bytes_ += std::exchange(queued_bytes_, 0);
    const size_t count = taken.size();
    busy_since_ = Clock::now();
    lock.unlock();
    if (count > 0) writer_(taken);
    size_t left_bytes = 0;
    for (const std::string& line : taken) left_bytes += line.size();
    lock.lock();
    busy_since_.reset();
    taken_bytes_ = left_bytes;
    finished_ += count - taken.size();
    changed_.notify_all();
  }
}

}  // namespace blixard::rpc
