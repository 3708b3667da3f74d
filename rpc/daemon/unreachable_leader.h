// Finds a leader that still leads over its Raft address, while no write can reach it.
#ifndef BLIXARD_RPC_DAEMON_UNREACHABLE_LEADER_H_
#define BLIXARD_RPC_DAEMON_UNREACHABLE_LEADER_H_

#include <chrono>
#include <cstdint>

#include "absl/types/span.h"
#include "raft/core/types.h"
#include "rpc/proto/cluster.pb.h"

namespace blixard::rpc {

// Runs on the followers, because such a leader may be unable to poll anyone. A follower that has
// missed the leader twice in a row reports that in its status. Once a majority of the voters report
// it for the same term, a follower names one of them that it has just reached as the successor.
// Not thread-safe.
class UnreachableLeader {
 public:
  using Clock = std::chrono::steady_clock;
  // After its report of one term, a replica reports no other for this long. Majorities overlap, so
  // this spaces the transfers of the whole cluster. It also spaces one replica's attempts.
  static constexpr std::chrono::seconds kCooldown{60};

  // Takes one round of polls at the client addresses. Returns the voter to transfer the leadership
  // to, or kNoReplica.
  raft::ReplicaId Observe(const v1::ReplicaStatus& self, absl::Span<const v1::ReplicaStatus> peers,
                          bool missed_leader, Clock::time_point now);

  // For ReplicaStatus.unreachable_leader_term.
  uint64_t reported_term() const { return reported_term_; }

 private:
  uint64_t missed_term_ = 0;    // 0: the previous round did not miss the leader
  uint64_t reported_term_ = 0;  // 0: none
  uint64_t last_reported_term_ = 0;
  Clock::time_point next_report_at_ = Clock::time_point::min();
  Clock::time_point next_transfer_at_ = Clock::time_point::min();
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_UNREACHABLE_LEADER_H_
