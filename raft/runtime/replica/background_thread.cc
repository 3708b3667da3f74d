#include "raft/runtime/replica/background_thread.h"

#include <utility>

namespace blixard::raft {

BackgroundThread::BackgroundThread(LogStorage& storage, Transport& transport, WorkerPool* pool,
                                   KeptLog* kept_log)
    : storage_(storage),
      transport_(transport),
      kept_log_(kept_log),
      trim_ticks_(pool == nullptr ? 1 : 10),
      job_(pool, [this] { Step(); }) {
  job_.Wake();  // the first segment is to be made right away
}

void BackgroundThread::WakeIfWanted() {
  if (storage_.WantsPrepare()) job_.Wake();
}

void BackgroundThread::Tick() {
  if (kept_log_ != nullptr && kept_log_->wants_trim() && ++ticks_ % trim_ticks_ == 0) job_.Wake();
}

void BackgroundThread::TellMembers(const Configuration& members) {
  std::unique_lock lock(mutex_);
  untold_ = members;
  job_.Wake();
  told_.wait_for(lock, kPatience, [this] { return !untold_.has_value() && !telling_; });
}

void BackgroundThread::Step() {
  TellTransport();
  if (storage_.PrepareStep()) job_.Wake();
  if (kept_log_ != nullptr && kept_log_->TrimStep()) job_.Wake();
}

void BackgroundThread::TellTransport() {
  std::unique_lock lock(mutex_);
  const std::optional<Configuration> members = std::exchange(untold_, std::nullopt);
  if (!members.has_value()) return;
  telling_ = true;
  lock.unlock();
  transport_.SetMembers(*members);
  lock.lock();
  telling_ = false;
  told_.notify_all();
}

}  // namespace blixard::raft
