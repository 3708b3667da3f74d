// The thread for what a replica needs and no request waits for.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_BACKGROUND_THREAD_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_BACKGROUND_THREAD_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>

#include "raft/core/configuration.h"
#include "raft/runtime/replica/worker_pool.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/transport.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// Keeps the log's next segment ready (LogStorage::PrepareStep), trims the kept log, and tells the
// transport who the members are: that may close connections and wait for threads of the network,
// which the protocol must never do, since those may wait for it. Sleeps without a timer: whoever
// runs the protocol calls WakeIfWanted after its rounds and at ticks, which is also how a
// preparation that failed (a full disk) is begun anew. Its parts are not owned and outlive it.
class BackgroundThread {
 public:
  // `pool` is as for Job.
  BackgroundThread(LogStorage& storage, Transport& transport, WorkerPool* pool = nullptr,
                   KeptLog* kept_log = nullptr);
  ~BackgroundThread() { Stop(); }

  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  // An atomic load as long as nothing is to do. Thread-safe.
  void WakeIfWanted();
  // Call it at each tick. With a shared pool, the kept log is checked as rarely as the disk is.
  void Tick();

  // Has the thread call Transport::SetMembers, which as a rule has returned when this does, so that
  // the first message to a newcomer finds its way; but waits for kPatience at most. What was not
  // told yet is skipped.
  void TellMembers(const Configuration& members);
  static constexpr std::chrono::milliseconds kPatience{10};

  // Waits for the step under way. The transport is told nothing more.
  void Stop() { job_.Stop(); }

 private:
  void Step();
  void TellTransport();

  LogStorage& storage_;
  Transport& transport_;
  KeptLog* const kept_log_;
  const uint32_t trim_ticks_;
  uint32_t ticks_ = 0;
  std::mutex mutex_;

  // All guarded by mutex_.

  std::optional<Configuration> untold_;
  bool telling_ = false;  // the thread is in SetMembers
  std::condition_variable told_;
  Job job_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_BACKGROUND_THREAD_H_
