#include "raft/runtime/replica/worker_pool.h"

#include <glog/logging.h>

#include <exception>
#include <utility>

#include "absl/cleanup/cleanup.h"

namespace blixard::raft {

WorkerPool::WorkerPool(size_t threads, RunsOn runs_on) : size_(threads), runs_on_(runs_on) {
  sleepers_.reserve(threads);
  absl::Cleanup stop = [this] { Stop(); };
  while (threads_.size() < threads) threads_.emplace_back([this] { Run(); });
  std::move(stop).Cancel();
}

void WorkerPool::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
    for (sem_t* sleeper : sleepers_) sem_post(sleeper);
    sleepers_.clear();
  }
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

void WorkerPool::Run() {
  sem_t woken{};  // std::binary_semaphore spins and yields before it sleeps
  sem_init(&woken, /*pshared=*/0, /*value=*/0);
  std::unique_lock lock(mutex_);
  while (!stop_) {
    if (!queue_.empty()) {
      RunNextStep(lock);
      continue;
    }
    sleepers_.push_back(&woken);
    lock.unlock();
    while (sem_wait(&woken) != 0) {  // interrupted by a signal
    }
    lock.lock();
  }
  sem_destroy(&woken);
}

void WorkerPool::RunNextStep(std::unique_lock<std::mutex>& lock) {
  Job& job = *queue_.front();
  job.idle_.splice(job.idle_.end(), queue_, job.node_);
  job.is_running_ = true;
  UnlockAndWake(lock);  // this step may block
  job.step_();
  lock.lock();
  job.is_running_ = false;
  if (job.is_stopped_) {
    finished_.notify_all();
  } else if (std::exchange(job.is_woken_, false)) {
    queue_.splice(queue_.end(), job.idle_);
  }
}

void WorkerPool::TryStartThread() try {
  sleepers_.reserve(size_);
  threads_.emplace_back([this] { Run(); });
} catch (const std::exception& error) {
  LOG_EVERY_N(WARNING, 100) << "cannot start a thread yet: " << error.what();
  lacks_thread_ = true;
}

void WorkerPool::RetryStart() {
  if (!lacks_thread_.load(std::memory_order_relaxed) || !lacks_thread_.exchange(false)) return;
  std::unique_lock lock(mutex_);
  UnlockAndWake(lock);
}

void WorkerPool::UnlockAndWake(std::unique_lock<std::mutex>& lock) {
  sem_t* const sleeper = queue_.empty() || sleepers_.empty() ? nullptr : sleepers_.back();
  if (sleeper != nullptr) {
    sleepers_.pop_back();
  } else if (!queue_.empty() && threads_.size() < size_ && !stop_) {
    TryStartThread();
  }
  lock.unlock();
  if (sleeper != nullptr) sem_post(sleeper);
}

WorkerPool::Burst::~Burst() {
  current_ = outer_;
  if (pool_ == nullptr) return;
  std::unique_lock lock(pool_->mutex_);
  pool_->UnlockAndWake(lock);
}

void WorkerPool::Burst::RunLoneStep() {
  if (pool_ == nullptr || pool_->runs_on_ == RunsOn::kWorkers) return;
  std::unique_lock lock(pool_->mutex_);
  if (pool_->queue_.size() == 1 && pool_->sleepers_.size() == pool_->size_)
    pool_->RunNextStep(lock);
}

Job::Job(WorkerPool* pool, std::function<void()> step)
    : own_pool_(pool == nullptr ? std::make_unique<WorkerPool>(1) : nullptr),
      pool_(pool == nullptr ? *own_pool_ : *pool),
      step_(std::move(step)) {}

void Job::Wake() {
  WorkerPool& pool = pool_;
  std::unique_lock lock(pool.mutex_);
  is_woken_ = is_running_;
  if (is_stopped_ || is_running_ || idle_.empty()) return;
  pool.queue_.splice(pool.queue_.end(), idle_);
  WorkerPool::Burst* const burst = own_pool_ == nullptr ? WorkerPool::Burst::current_ : nullptr;
  if (burst != nullptr && burst->pool_ == nullptr) burst->pool_ = &pool;
  if (burst == nullptr || burst->pool_ != &pool) pool.UnlockAndWake(lock);
}

void Job::Stop() {
  {
    std::unique_lock lock(pool_.mutex_);
    is_stopped_ = true;
    if (idle_.empty()) idle_.splice(idle_.end(), pool_.queue_, node_);
    pool_.finished_.wait(lock, [this] { return !is_running_; });
  }
  if (own_pool_ != nullptr) own_pool_->Stop();
}

}  // namespace blixard::raft
