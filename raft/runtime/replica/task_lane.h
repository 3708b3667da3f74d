// A stage that runs beside the protocol, unless its submitter does the work itself: waking an idle
// thread costs a lone request more than the work, while under load stages run side by side.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_TASK_LANE_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_TASK_LANE_H_

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "raft/runtime/replica/worker_pool.h"

namespace blixard::raft {

// Executes tasks in order, one batch at a time, on its thread or on the submitter's. One thread
// submits. Its queue is bounded by what the submitter has in flight.
template <class Task>
class TaskLane {
 public:
  using Tasks = std::vector<Task>;

  // `run` executes a batch; `hand_back` receives it (and leaves the vector empty) when the lane's
  // thread ran it. `pool` is as for Job.
  TaskLane(std::function<void(Tasks&)> run, std::function<void(Tasks&)> hand_back,
           WorkerPool* pool = nullptr)
      : run_(std::move(run)),
        hand_back_(std::move(hand_back)),
        job_(pool, [this] { RunQueued(Takes::kQuickTasks); }) {}
  ~TaskLane() { Stop(); }

  TaskLane(const TaskLane&) = delete;
  TaskLane& operator=(const TaskLane&) = delete;

  // A batch with a slow task then runs on `pool`, so that it holds no thread of the lane's own
  // pool. Call it before the first task is submitted.
  void RunSlowTasksOn(WorkerPool& pool, bool (*is_slow)(const Task&)) {
    is_slow_ = is_slow;
    slow_job_.emplace(&pool, [this] {
      RunQueued(Takes::kAnyTask);
      if (has_queued()) job_.Wake();
    });
  }

  // Unless earlier tasks are under way, has `run(tasks)` execute them before it returns. True
  // when it says that they are done: they are the caller's again. Else they must be submitted.
  template <class RunHere>
  bool TryRunHere(Tasks& tasks, RunHere run) {
    {
      std::lock_guard lock(mutex_);
      CHECK(!stop_) << "work after Stop";
      if (running_ || !queue_.empty()) return false;
      running_ = true;
    }
    const bool done = run(tasks);
    std::lock_guard lock(mutex_);
    running_ = false;
    return done;
  }

  // Leaves `tasks` empty, with its capacity.
  void Submit(Tasks& tasks) {
    Enqueue(tasks);
    Wake();
  }

  // The two steps of Submit, for a submitter that lets several batches share a wake-up.
  void Enqueue(Tasks& tasks) {
    std::lock_guard lock(mutex_);
    CHECK(!stop_) << "work after Stop";
    queue_.insert(queue_.end(), std::make_move_iterator(tasks.begin()),
                  std::make_move_iterator(tasks.end()));
    tasks.clear();
  }
  void Wake() { job_.Wake(); }

  // For `run`, if a batch cannot be finished now. What it leaves in the batch is run again after
  // Resume or Stop, together with later tasks. Meanwhile the lane occupies no thread.
  void Defer() { defers_ = true; }

  // Cheap unless the lane has deferred.
  void Resume() {
    if (is_deferred_.load() && is_deferred_.exchange(false)) job_.Wake();
  }

  bool has_queued() {
    std::lock_guard lock(mutex_);
    return !queue_.empty();
  }

  bool is_running() {
    std::lock_guard lock(mutex_);
    return running_;
  }

  // Executes what was submitted, here if it has not begun.
  void Stop() {
    {
      std::lock_guard lock(mutex_);
      stop_ = true;
    }
    job_.Stop();
    if (slow_job_.has_value()) slow_job_->Stop();
    RunQueued(Takes::kAnyTask);
  }

 private:
  enum class Takes { kQuickTasks, kAnyTask };

  void RunQueued(Takes takes) {
    std::unique_lock lock(mutex_);
    if (queue_.empty() || running_ || (is_deferred_ && !stop_)) return;
    if (takes == Takes::kQuickTasks && is_slow_ != nullptr && std::ranges::any_of(queue_, is_slow_))
      return slow_job_->Wake();
    taken_.swap(queue_);
    running_ = true;
    lock.unlock();
    run_(taken_);
    const bool defers = std::exchange(defers_, false);
    if (!defers) hand_back_(taken_);
    CHECK(defers || taken_.empty()) << "works were not taken back";
    lock.lock();
    running_ = false;
    if (!defers) return;
    queue_.insert(queue_.begin(), std::make_move_iterator(taken_.begin()),
                  std::make_move_iterator(taken_.end()));
    taken_.clear();
    is_deferred_ = true;
  }

  const std::function<void(Tasks&)> run_;
  const std::function<void(Tasks&)> hand_back_;
  std::mutex mutex_;

  Tasks queue_;           // guarded by mutex_
  bool running_ = false;  // guarded by mutex_: somebody is in run_
  bool stop_ = false;     // guarded by mutex_
  Tasks taken_;           // the lane's thread only
  bool defers_ = false;   // likewise
  std::atomic<bool> is_deferred_ = false;
  bool (*is_slow_)(const Task&) = nullptr;
  Job job_;
  std::optional<Job> slow_job_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_TASK_LANE_H_
