// Detects that a replica no longer receives or applies committed entries.
#ifndef BLIXARD_RPC_SERVICE_FRESHNESS_PROBE_H_
#define BLIXARD_RPC_SERVICE_FRESHNESS_PROBE_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "raft/runtime/read_listener.h"

namespace blixard::rpc {

// Issues a linearizable read once a second. A read completes only if a quorum confirms the leader
// and this replica has applied its commit index, so one test covers partitions, removal from the
// cluster, loss of quorum and a stalled disk.
//
// One thread calls Poll. The replica must stop before the probe is destroyed.
class FreshnessProbe final : private raft::ReadListener {
 public:
  using Clock = std::chrono::steady_clock;
  using Read = std::function<absl::Status(const raft::ReadRequest&)>;  // Replica::Read

  struct Freshness {
    bool is_waiting = false;  // keep polling, or the pause counts toward the timeout
    bool is_cut_off = false;  // no read has completed within the timeout
    // No entry after `committed` had been committed at `confirmed_at`.
    raft::LogIndex committed{};
    Clock::time_point confirmed_at = Clock::time_point::min();
  };

  FreshnessProbe(Read read, Clock::duration timeout) : read_(std::move(read)), timeout_(timeout) {}

  // Starts a read if one is due.
  Freshness Poll(Clock::time_point now);

 private:
  void OnReadEnd(uint64_t token, raft::ReadEnd end, raft::LogIndex index) override;

  const Read read_;
  const Clock::duration timeout_;
  std::mutex mutex_;
  // Guarded by mutex_.
  Freshness freshness_;
  bool is_reading_ = false;
  Clock::time_point read_at_ = Clock::time_point::min();
  std::optional<Clock::time_point> waiting_since_;  // the first read since the last success
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_FRESHNESS_PROBE_H_
