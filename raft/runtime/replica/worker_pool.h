// The threads of replicas. Each of a replica's stages is a Job, which runs either on a thread of
// its own or on a pool that many replicas share.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_WORKER_POOL_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_WORKER_POOL_H_

#include <semaphore.h>

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace blixard::raft {

class Job;

// Runs the woken jobs in turn, one step each, so a job occupies at most one thread. Thread-safe.
// Allocates nothing once its threads have started.
class WorkerPool {
 public:
  enum class RunsOn : uint8_t { kWorkers, kWorkersOrWaker };  // see Burst::RunLoneStep

  // Throws std::system_error if a thread cannot be started.
  explicit WorkerPool(size_t threads, RunsOn runs_on = RunsOn::kWorkers);
  // For rare work: starts each thread when it is first needed. RetryStart makes up for a failure.
  struct OnDemand {};
  WorkerPool(size_t threads, OnDemand /*unused*/) : size_(threads) {}
  ~WorkerPool() { Stop(); }

  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  // Call it now and then. An atomic load, unless a thread could not be started.
  void RetryStart();

  // Ends the threads. All jobs must have stopped.
  void Stop();

  // While one lives, the jobs that this thread wakes are only queued. Otherwise a worker would be
  // woken for each of a thousand steps that take a microsecond. The thread must not wait for them.
  class Burst {
   public:
    Burst() = default;
    ~Burst();

    Burst(const Burst&) = delete;
    Burst& operator=(const Burst&) = delete;

    // If the pool allows it, is idle and has only one job queued, runs that step on this thread,
    // which saves a wake-up. The caller holds no lock that a step may take.
    void RunLoneStep();

   private:
    friend class Job;

    static inline thread_local Burst* current_ = nullptr;
    Burst* const outer_ = std::exchange(current_, this);
    WorkerPool* pool_ = nullptr;  // of the first job; those of other pools are not deferred
  };

 private:
  friend class Job;

  void Run();
  void RunNextStep(std::unique_lock<std::mutex>& lock);
  void TryStartThread();
  // Wakes or starts a worker if a job is queued.
  void UnlockAndWake(std::unique_lock<std::mutex>& lock);

  const size_t size_;
  const RunsOn runs_on_ = RunsOn::kWorkers;
  std::mutex mutex_;
  // The idle workers; guarded by mutex_. The last is woken first, because its caches are warm. A
  // condition variable would rotate through all, and cost another system call per wake-up.
  std::vector<sem_t*> sleepers_;
  std::condition_variable finished_;  // the step of a stopped job
  std::list<Job*> queue_;             // guarded by mutex_
  bool stop_ = false;                 // guarded by mutex_
  std::vector<std::thread> threads_;  // guarded by mutex_ until Stop
  std::atomic<bool> lacks_thread_ = false;
};

// Thread-safe.
class Job {
 public:
  // `pool` outlives the job. If it is null, the job gets a thread of its own.
  Job(WorkerPool* pool, std::function<void()> step);
  ~Job() { Stop(); }

  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // The step will begin again after this call. Steps never overlap.
  void Wake();

  // Waits for a step that is running, and drops one that is queued. So it never waits for another
  // job, and may be called from one. Not from its own step, and by one thread at a time.
  void Stop();

 private:
  friend class WorkerPool;

  const std::unique_ptr<WorkerPool> own_pool_;
  WorkerPool& pool_;
  const std::function<void()> step_;
  // All guarded by the pool's mutex.
  std::list<Job*> idle_{this};  // holds its list node while that is not in the pool's queue
  const std::list<Job*>::iterator node_ = idle_.begin();
  bool is_running_ = false;
  bool is_woken_ = false;  // while it was running
  bool is_stopped_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_WORKER_POOL_H_
