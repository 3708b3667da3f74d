// Everything that is set when a replica starts.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_CONFIG_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_CONFIG_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "raft/core/raw_node_config.h"
#include "raft/core/types.h"
#include "raft/runtime/pool_budgets.h"

namespace blixard::raft {

// A block of BufferPool::Default(): batches are planned into one.
inline constexpr size_t kLargestBatchBytes = size_t{1} << 20;
// With a frame of smaller ones before it, a message must pass a gRPC server, which takes 4 MiB.
inline constexpr size_t kLargestAppendBytes = size_t{2} << 20;

struct ReplicaConfig {
  ClusterId cluster{0};
  ReplicaId id = kNoReplica;
  // How the group began: all its first voters, this replica included, the same at every start of
  // each of them. Empty on a replica that was added later, or that lost its disk and is to be added
  // anew: it waits for a leader. A ReplicaOnDisk records them, and needs none once it has an entry.
  std::vector<ReplicaId> voters = {};
  uint64_t seed = 0;  // of the election timeouts; mixed with `id`, so it may be the same everywhere

  absl::Duration tick = absl::Milliseconds(50);
  uint32_t election_ticks = 10;  // without a leader for this to twice this long: campaign
  uint32_t heartbeat_ticks = 1;
  // See RawNodeConfig. A voter with 0 campaigns only if its log blocks an election, and then
  // transfers leadership as a `tie_breaker` does.
  uint32_t priority = kHighestPriority;
  LeaseConfig lease = {};  // reads without a round trip; the same on all replicas

  // The leader raises the group to what every member's version knows (raft/core/feature_level.h),
  // and from then on no member can go back to the version before. Set on any member, this holds the
  // group where it is.
  bool holds_level = false;

  // Named bounds. What happens at each: proposals are refused with kResourceExhausted; messages are
  // dropped (their senders repeat them); planning and applying wait.
  size_t max_queued_proposals = kMaxQueuedProposals;
  size_t max_queued_reads = kMaxQueuedReads;
  size_t max_queued_messages = kMaxQueuedMessages;
  size_t max_request_bytes = 4096;                  // of one proposal
  size_t max_batch_bytes = 64 * 1024;               // payload of one entry; see kLargestBatchBytes
  size_t max_append_bytes = 256 * 1024;             // entries in one message; kLargestAppendBytes
  uint32_t max_inflight_messages = 64;              // appends to one peer without an answer
  size_t max_inflight_bytes = size_t{8} << 20;      // the same in bytes
  size_t max_uncommitted_bytes = size_t{16} << 20;  // appended by this leader and not committed
  size_t max_unapplied_bytes = size_t{4} << 20;     // committed and handed to the state machine
  size_t max_waiting_bytes = size_t{64} << 20;      // waiting for that; a follower takes no more

  // See RawNodeConfig: whoever is to vote is a learner first, and no more entries behind than this.
  uint64_t max_new_voter_lag = 1000;

  // Snapshots, where the replica has a store for them: taken after so many entries or bytes of the
  // log, whichever comes first; afterwards the log keeps in memory what peers still need, up to
  // max_retained_bytes. So a follower, however slow, never makes this replica hold more memory than
  // snapshot_bytes and max_retained_bytes, and what comes while a snapshot is written.
  uint64_t snapshot_entries = 1'000'000;
  uint64_t snapshot_bytes = uint64_t{64} << 20;
  uint64_t max_retained_bytes = uint64_t{16} << 20;
  // Written and sent per tick, so that the log's syncs are not starved (consul #9623).
  uint64_t snapshot_bytes_per_tick = uint64_t{4} << 20;

  // Calls the Planner on a thread of its own, so that a slow plan delays neither heartbeats nor
  // reads. A plan can then be discarded: see planner.h.
  bool async_planning = false;
  // Keeps all disk access and all applies off the threads that run the protocol, including those in
  // Replica::CarryOut. By default small tasks run inline, which saves a lone request two wake-ups.
  bool async_tasks = false;
  // The replica is stalled while a log write, plan or apply has been unfinished for this long. It
  // reports that in ReplicaStatus::stall, and does not lead unless it is the only voter. Work that
  // blocks the protocol itself is not detected, so set both options above as well. A read is
  // refused if it needs entries and none is applied for half of this time.
  absl::Duration stall_timeout = absl::InfiniteDuration();
  // A leader hands over once its log writes have been slow for this long: 20 ms on average, and
  // five times as long as another voter's. May be infinite.
  absl::Duration slow_disk_timeout = absl::Seconds(30);
  // Also runs large applies inline while nothing else waits, which saves each batch two wake-ups.
  // Only for a state machine that is always quick: heartbeats wait for up to max_unapplied_bytes of
  // entries. async_tasks overrides it.
  bool inline_applies = false;
  // For a DurableStateMachine: a snapshot only syncs its database, unless a peer needs the state.
  // Once it has been set, the replica's directory needs this option.
  bool checkpoints = false;
  // A leader keeps the log on disk for a peer that is sent a snapshot, and feeds the peer from
  // there until it has caught up. With this option, it also keeps the log for every absent or slow
  // peer, and sends a snapshot only if the log does not reach back far enough. For a large state.
  bool prefers_log = false;
  // The disk space of that kept log. Unset: 4 GiB, or the largest snapshot that was written since
  // the start, whichever is more. It never takes more than half of the free space beyond twice the
  // reserve. With 0, a peer gets a snapshot whenever its entries have left the leader's memory.
  std::optional<uint64_t> max_catch_up_bytes = std::nullopt;
  // For a full voter that should lead only while no other can. It campaigns last, and hands over
  // once a voter that is no tie-breaker is fit and has caught up. `priority` is ignored.
  bool tie_breaker = false;
  // A follower or learner sends its proposals to the leader, which must set this too. Each is
  // executed at most once, and can wait as long as one at the leader. See docs/raft.md.
  bool forwards_proposals = false;

  // InvalidArgument naming the field, what is wanted and what was given.
  absl::Status Validate() const;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_CONFIG_H_
