// Keeps a tie-breaker from passing the leadership back and forth with a voter that cannot hold it,
// for a reason that its Fitness does not show.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_VOTER_BACKOFF_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_VOTER_BACKOFF_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "raft/core/node_status.h"
#include "raft/core/types.h"

namespace blixard::raft {

// A voter is avoided twice as long each time that it gives the leadership back or fails to take it.
// That starts again from the shortest time once the longest has passed without. A leader that has
// died has given nothing back. All times are ticks. Not thread-safe.
class VoterBackoff {
 public:
  VoterBackoff(uint64_t shortest, uint64_t longest) : shortest_(shortest), longest_(longest) {}

  // The tie-breaker's own role and leader have changed.
  void OnLeadershipChange(uint64_t now, Role role, ReplicaId leader) {
    // Only a replica that is handed the leadership skips the pre-vote.
    if (role == Role::kPreCandidate) last_leader_ = chosen_ = kNoReplica;
    if (role == Role::kFollower && leader != kNoReplica) last_leader_ = leader;
    if (role != Role::kLeader) return;
    // The chosen voter may have passed it on, and two could take turns that way.
    if (last_leader_ != chosen_) Avoid(now, last_leader_);
    last_leader_ = kNoReplica;
    OnNotTaken(now);
  }

  void OnChosen(ReplicaId voter) { chosen_ = voter; }
  void OnNotTaken(uint64_t now) { Avoid(now, std::exchange(chosen_, kNoReplica)); }

  bool IsAvoided(uint64_t now, ReplicaId voter) const {
    const auto found = avoided_.find(voter);
    return found != avoided_.end() && now < found->second.until;
  }

 private:
  struct Avoided {
    uint64_t duration = 0;
    uint64_t until = 0;
  };

  void Avoid(uint64_t now, ReplicaId voter) {
    if (voter == kNoReplica) return;
    std::erase_if(avoided_, [&](const auto& each) { return now >= each.second.until + longest_; });
    Avoided& avoided = avoided_[voter];
    avoided.duration = std::min(std::max(2 * avoided.duration, shortest_), longest_);
    avoided.until = now + avoided.duration;
  }

  const uint64_t shortest_;
  const uint64_t longest_;
  ReplicaId last_leader_ = kNoReplica;
  ReplicaId chosen_ = kNoReplica;  // by the tie-breaker's last hand-over
  std::map<ReplicaId, Avoided> avoided_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_VOTER_BACKOFF_H_
