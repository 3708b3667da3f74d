// What the replicas of many groups share instead of having their own. There is one pool for each
// kind of work that can block, so that no kind holds up another, and none holds up the protocol.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_SHARED_RUNTIME_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_SHARED_RUNTIME_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/core/types.h"
#include "raft/runtime/replica/leader_counts.h"
#include "raft/runtime/replica/log_budget.h"
#include "raft/runtime/replica/monotonic_clock.h"
#include "raft/runtime/replica/ticker.h"
#include "raft/runtime/replica/worker_pool.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/stage_latencies.h"

namespace blixard::raft {

// It must outlive its replicas, which need ReplicaConfig::async_tasks and the ID `self`.
struct SharedRuntime {
  struct Options {
    ReplicaId self = kNoReplica;
    size_t protocol_threads = 1;
    size_t log_threads = 1;
    size_t apply_threads = 1;
    size_t snapshot_threads = 1;
    uint64_t max_log_bytes = UINT64_MAX;
    bool balances_leaders = false;
    std::optional<uint64_t> max_catch_up_bytes = std::nullopt;
  };

  explicit SharedRuntime(const Options& options)
      : log_budget(options.max_log_bytes),
        kept_logs(options.max_catch_up_bytes),
        balances_leaders(options.balances_leaders),
        spare_apply_threads(static_cast<int>(options.apply_threads) - 1),
        // A slow round holds up all groups on the transport's thread, as on the only protocol
        // thread. With more of those, it must not.
        protocol(options.protocol_threads, options.protocol_threads == 1
                                               ? WorkerPool::RunsOn::kWorkersOrWaker
                                               : WorkerPool::RunsOn::kWorkers),
        log(options.log_threads),
        apply(options.apply_threads),
        restores(options.apply_threads, WorkerPool::OnDemand{}),
        snapshots(options.snapshot_threads),
        copies(options.snapshot_threads, WorkerPool::OnDemand{}),
        background(options.snapshot_threads),
        ticker(options.self) {}

  // Ends all threads, after the replicas have stopped.
  void Stop() {
    ticker.Stop();
    for (WorkerPool* pool : {&protocol, &log, &apply, &restores, &snapshots, &copies, &background})
      pool->Stop();
  }

  MonotonicClock clock;
  StageLatencies latencies{clock};  // 57 KiB, which is more than the rest of an idle replica
  LogBudget log_budget;
  KeptLog::Budget kept_logs;
  const bool balances_leaders;
  LeaderCounts leader_counts;
  std::atomic<bool> has_kept_data = false;  // see RunningReplica::AwaitsAllFounders
  std::atomic<int> groups_awaiting_founders = 0;
  // How many more callbacks of each kind may wait for another group (ReplicaDuty::Wait).
  std::atomic<int> spare_protocol_threads = 0;
  std::atomic<int> spare_apply_threads;
  WorkerPool protocol;
  WorkerPool log;
  WorkerPool apply;  // and plans
  WorkerPool restores;
  WorkerPool snapshots;
  WorkerPool copies;      // of databases
  WorkerPool background;  // segments, disk checks, snapshot transfers and failures
  Ticker ticker;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_SHARED_RUNTIME_H_
